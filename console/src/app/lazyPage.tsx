import { type ComponentType, lazy } from 'react';
import { Button } from '../components/controls.tsx';
import { Note } from '../components/notes.tsx';
import { useTexts } from '../lib/language.tsx';
import en from '../messages/en/shared.ts';
import es from '../messages/es/shared.ts';

/** A page whose script is loaded when the page is first opened. */
export function lazyPage(load: () => Promise<{ default: ComponentType }>): ComponentType {
  return lazy(() => load().catch(error => ({ default: () => <PageLoadError error={error} /> })));
}

/** Browsers remember that an import has failed, and an upgraded broker has other scripts, so only a reload helps. */
function PageLoadError({ error }: { error: unknown }) {
  const t = useTexts({ en, es });
  return (
    <>
      <h1 className="unseen">{t.notLoaded}</h1>
      <Note tone="bad" title={t.notLoaded}>
        <p>{t.notLoadedHint}</p>
        <p className="verbatim" lang="en">
          {String(error)}
        </p>
        <p>
          <Button onClick={() => location.reload()}>{t.reload}</Button>
        </p>
      </Note>
    </>
  );
}
