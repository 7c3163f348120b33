import './CopyProgress.css';
import { bytes } from '../lib/format.ts';
import { useLanguage, useTexts } from '../lib/language.tsx';
import en from '../messages/en/reassignments.ts';
import es from '../messages/es/reassignments.ts';

/** The bytes that a replica move has copied so far. */
export function CopyProgress({ label, copied, total }: { label: string; copied: number; total: number }) {
  const t = useTexts({ en, es });
  const { language } = useLanguage();
  if (total === 0) return <span className="soft">{t.waiting}</span>;
  return (
    <span className="copy-progress">
      <progress value={copied} max={total} aria-label={label} />
      <span className="numbers">{t.copied(bytes(copied, language), bytes(total, language))}</span>
    </span>
  );
}
