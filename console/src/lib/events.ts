import type { ClusterEvent } from '../api/types.ts';
import { groupHref, subjectHref as schemaHref, topicHref } from './url.ts';

/** What happened to many partitions at once is one thing to read. */
export interface Bundle {
  first: ClusterEvent;
  events: ClusterEvent[];
}

const TOGETHER_MS = 1500;

/** Joins neighbours that tell the same, newest first. */
export function bundles(events: ClusterEvent[]): Bundle[] {
  const found: Bundle[] = [];
  const latest = new Map<string, Bundle>();
  for (const event of [...events].sort((a, b) => a.at - b.at)) {
    const key = `${event.code} ${event.severity} ${event.by?.principal ?? ''} ${subject(event).kind}`;
    const known = latest.get(key);
    const end = known?.events.at(-1)?.at ?? 0;
    if (known && subject(event).kind === 'partition' && event.at - end <= TOGETHER_MS) {
      known.events.push(event);
      continue;
    }
    const bundle = { first: event, events: [event] };
    latest.set(key, bundle);
    found.push(bundle);
  }
  return found.reverse();
}

export interface Subject {
  kind: string;
  name: string;
}

/** `partition/ciudades-0` → kind and name. Names may hold further slashes. */
export function subject({ about }: Pick<ClusterEvent, 'about'>): Subject {
  const slash = about.indexOf('/');
  return slash < 0
    ? { kind: about, name: '' }
    : { kind: about.slice(0, slash), name: about.slice(slash + 1) };
}

/** The page about the subject, if there is one. */
export function subjectHref({ kind, name }: Subject): string | null {
  switch (kind) {
    case 'broker':
      return name === 'default' ? '/brokers' : `/brokers/${name}`;
    case 'controller':
      return '/quorum';
    case 'topic':
      return topicHref(name);
    case 'partition':
      return topicHref(name.slice(0, name.lastIndexOf('-')));
    case 'group':
      return groupHref(name);
    case 'subject':
      // The default level and the levels of contexts have no page of their own.
      return name === '' || name.endsWith(':') ? null : schemaHref(name);
    default:
      return null;
  }
}
