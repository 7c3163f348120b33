import { useSyncExternalStore } from 'react';
import * as format from '../lib/format.ts';
import { useLanguage, useTexts } from '../lib/language.tsx';
import en from '../messages/en/shared.ts';
import es from '../messages/es/shared.ts';

export type Known = number | null | undefined;

interface TimeProps {
  at: Known;
  /** Shown if no calendar has the time, since `at` may then be rounded. */
  digits?: string;
  isRelative?: boolean;
  withMs?: boolean;
}

/** For what the cluster could not tell. */
export function Unknown() {
  const t = useTexts({ en, es });
  return (
    <span className="soft">
      <span aria-hidden="true">–</span>
      <span className="unseen">{t.unknown}</span>
    </span>
  );
}

/** A whole number, written as the language does: 12,345 or 12.345. */
export function Count({ of }: { of: Known }) {
  const { language } = useLanguage();
  return of === null || of === undefined ? (
    <Unknown />
  ) : (
    <span className="numbers">{format.integer(of, language)}</span>
  );
}

/** A count that omits what is unknown or hidden if `isPartial`. */
export function Total({ of, isPartial }: { of: Known; isPartial: boolean }) {
  const t = useTexts({ en, es });
  if (!isPartial) return <Count of={of} />;
  return of ? (
    <>
      {t.atLeast} <Count of={of} />
    </>
  ) : (
    <Unknown />
  );
}

/** The lag in several partitions, of which `unknownCount` are missing from the sum. */
export function TotalLag({ of, unknownCount }: { of: Known; unknownCount: number }) {
  const t = useTexts({ en, es });
  return (
    <>
      <Total of={of} isPartial={unknownCount > 0} />
      {unknownCount > 0 && (
        <span className="soft small number-note"> ({t.unknownPartitions(unknownCount)})</span>
      )}
    </>
  );
}

/** An offset has no separators: it is copied into commands. */
export function Offset({ of }: { of: Known }) {
  return of === null || of === undefined ? <Unknown /> : <span className="numbers">{of}</span>;
}

export function Bytes({ of }: { of: Known }) {
  const { language } = useLanguage();
  return of === null || of === undefined ? (
    <Unknown />
  ) : (
    <span className="numbers">{format.bytes(of, language)}</span>
  );
}

export function Duration({ ms }: { ms: Known }) {
  const { language } = useLanguage();
  return ms === null || ms === undefined ? (
    <Unknown />
  ) : (
    <span className="numbers">{format.duration(ms, language)}</span>
  );
}

export function Seconds({ of }: { of: Known }) {
  return <Duration ms={of && of * 1000} />;
}

/** A moment in local time, with how long ago it was on hover; `isRelative`: the other way round. */
export function Time({ at, digits, isRelative, withMs }: TimeProps) {
  const { language } = useLanguage();
  const now = useNow();
  if (at === null || at === undefined || at < 0) return <Unknown />;
  const zone = format.iso(at);
  if (zone === null) return <span className="numbers">{digits ?? at}</span>;
  const clock = format.clock(at, now, language, withMs);
  const ago = format.relative(at, now, language);
  return (
    <time className="numbers" dateTime={zone} title={`${isRelative ? clock : ago} · ${zone}`}>
      {isRelative ? ago : clock}
    </time>
  );
}

/** The time now, once a second, from one clock for the whole page. It stands still while nothing shows it. */
export function useNow(): number {
  return useSyncExternalStore(listen, () => second);
}

let second = Date.now();
let timer: ReturnType<typeof setInterval> | undefined;
const listeners = new Set<() => void>();

function listen(listener: () => void): () => void {
  if (listeners.size === 0) second = Date.now();
  listeners.add(listener);
  timer ??= setInterval(() => {
    second = Date.now();
    for (const each of listeners) each();
  }, 1000);
  return () => {
    listeners.delete(listener);
    if (listeners.size > 0) return;
    clearInterval(timer);
    timer = undefined;
  };
}
