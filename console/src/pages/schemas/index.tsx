import { useSearch } from 'wouter/use-browser-location';
import { SubjectPage } from './SubjectPage.tsx';
import { SubjectsPage } from './SubjectsPage.tsx';

export default function Schemas() {
  const name = new URLSearchParams(useSearch()).get('name');
  return name === null ? <SubjectsPage /> : <SubjectPage key={name} name={name} />;
}
