import './Shell.css';
import { type ReactNode, useEffect, useRef, useState } from 'react';
import { Link, useLocation } from 'wouter';
import { type Query, useCluster } from '../api/query.ts';
import type { Cluster, Session } from '../api/types.ts';
import { Badge } from '../components/Badge.tsx';
import { Note } from '../components/notes.tsx';
import { Requires } from '../components/Requires.tsx';
import { Text } from '../components/Text.tsx';
import { CONDITION_TONES, condition } from '../lib/health.ts';
import { type ClusterIdentity, identity, windowTitle } from '../lib/identity.ts';
import { useTexts } from '../lib/language.tsx';
import { usePathPart, useUrlState } from '../lib/url.ts';
import en from '../messages/en/shared.ts';
import es from '../messages/es/shared.ts';
import { markedText } from '../records/visible.ts';
import { Icon, type IconName } from './icons.tsx';
import { Preferences } from './Preferences.tsx';
import { type Operation, usePermissions } from './permissions.ts';
import { logOut } from './session.ts';

interface MenuEntry {
  path: string;
  name: IconName;
  /** The page requires one of these permissions on the cluster. */
  needs?: Operation[];
}

const MENU: { group: 'cluster' | 'data'; pages: MenuEntry[] }[] = [
  {
    group: 'data',
    pages: [
      { path: '/topics', name: 'topics' },
      { path: '/groups', name: 'groups' },
      { path: '/transactions', name: 'transactions' },
      { path: '/schemas', name: 'schemas' },
    ],
  },
  {
    group: 'cluster',
    pages: [
      { path: '/', name: 'overview' },
      { path: '/brokers', name: 'brokers' },
      { path: '/quorum', name: 'quorum', needs: ['DESCRIBE'] },
      { path: '/balance', name: 'balance', needs: ['DESCRIBE'] },
      { path: '/reassignments', name: 'reassignments', needs: ['DESCRIBE'] },
      { path: '/mirrors', name: 'mirrors' },
      { path: '/access', name: 'access', needs: ['DESCRIBE', 'DESCRIBE_CONFIGS'] },
      { path: '/connections', name: 'connections', needs: ['DESCRIBE'] },
      { path: '/charts', name: 'charts', needs: ['DESCRIBE'] },
      { path: '/cost', name: 'cost', needs: ['DESCRIBE'] },
      { path: '/timeline', name: 'timeline' },
    ],
  },
];

/** What all pages share: the menu, the cluster's identity and state, and a way on when this broker is gone. */
export function Shell({ session, children }: { session: Session; children: ReactNode }) {
  const t = useTexts({ en, es });
  const [path] = useLocation();
  const [isOpen, setOpen] = useState(false);
  const cluster = useCluster();
  const { allows } = usePermissions('CLUSTER');
  const lacking = ({ needs = [] }: MenuEntry) => (needs.some(allows) ? undefined : needs[0]);
  const isHere = (page: string) =>
    page === '/' ? path === '/' : path === page || path.startsWith(`${page}/`);

  // biome-ignore lint/correctness/useExhaustiveDependencies: another page closes the menu
  useEffect(() => setOpen(false), [path]);
  const page = MENU.flatMap(it => it.pages).find(it => isHere(it.path));
  const lacked = page && lacking(page);
  const [group] = useUrlState('name');
  const pathPart = usePathPart(1);
  // The paths below /access are tabs of one page, not names of resources.
  const subject = page?.name === 'access' ? '' : pathPart || group;
  const shown = identity(
    cluster.data ?? { clusterId: session.clusterId ?? '…', brokers: [] },
    session.nodeId,
  );
  const title = windowTitle(markedText(subject), page && t[page.name], shown.bootstrap, shown.id);
  useEffect(() => {
    document.title = title;
  }, [title]);

  // As when a browser loads a page: it is seen from the top, and keyboard and screen reader go on at its beginning.
  const main = useRef<HTMLElement>(null);
  const place = `${page?.path} ${subject}`;
  const before = useRef(place);
  useEffect(() => {
    if (before.current === place) return;
    before.current = place;
    main.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [place]);

  return (
    <div className="shell">
      <a className="skip" href="#page">
        {t.skip}
      </a>
      <header className="side">
        <div className="brand">
          <Link href="/" className="brand-name">
            <img src="/icon.svg" alt="" width="26" height="26" />
            Raudal
          </Link>
          <State of={cluster} />
          <button
            type="button"
            className="button menu-button"
            aria-expanded={isOpen}
            onClick={() => setOpen(!isOpen)}
          >
            <Icon name="menu" />
            <span className="unseen">{t.menu}</span>
          </button>
        </div>
        <Identity of={shown} />
        <div className={`menu${isOpen ? ' open' : ''}`}>
          <nav aria-label={t.menu}>
            {MENU.map(({ group, pages }) => (
              <div key={group}>
                <p className="menu-group">{t[group]}</p>
                <ul>
                  {pages
                    .filter(entry => !lacking(entry))
                    .map(({ path, name }) => (
                      <li key={path}>
                        <Link href={path} aria-current={isHere(path) ? 'page' : undefined}>
                          <Icon name={name} />
                          {t[name]}
                        </Link>
                      </li>
                    ))}
                </ul>
              </div>
            ))}
          </nav>
          <div className="menu-foot">
            <Preferences />
            {session.user !== null && (
              <p className="who">
                <span className="verbatim">
                  <Text of={session.user} />
                </span>
                <button type="button" className="button plain" onClick={logOut}>
                  {t.logOut}
                </button>
              </p>
            )}
            <p className="soft">
              {t.broker(session.nodeId)} · {session.version}
            </p>
          </div>
        </div>
      </header>
      <main ref={main} id="page" tabIndex={-1}>
        {cluster.error && cluster.error.status === 0 && (
          <Elsewhere session={session} cluster={cluster.data} />
        )}
        {lacked ? (
          <div className="page">
            <h1>{t[page.name]}</h1>
            <Requires operation={lacked}>{children}</Requires>
          </div>
        ) : (
          children
        )}
      </main>
    </div>
  );
}

/** Which cluster the console shows. It stays visible when a narrow screen hides the menu. */
function Identity({ of }: { of: ClusterIdentity }) {
  const t = useTexts({ en, es });
  return (
    <dl className="identity">
      <div>
        <dt>{t.clusterId}</dt>
        <dd className="mono">{of.id}</dd>
      </div>
      <div>
        <dt>{t.bootstrap}</dt>
        <dd className="mono">{of.bootstrap ?? '…'}</dd>
      </div>
    </dl>
  );
}

/** The cluster's state in one word, on every page. */
function State({ of }: { of: Query<Cluster> }) {
  const t = useTexts({ en, es });
  if (of.isPending) return null;
  const state = of.isError ? 'unknown' : condition(of.data.health);
  return (
    <Link href="/" className="state">
      <Badge tone={CONDITION_TONES[state]}>{t.conditions[state]}</Badge>
    </Link>
  );
}

/** The broker that served this page has died: the others have the same page. */
function Elsewhere({ session, cluster }: { session: Session; cluster: Cluster | undefined }) {
  const t = useTexts({ en, es });
  const others = (cluster?.brokers ?? []).filter(
    it => it.id !== session.nodeId && it.consoleUrl && !it.isFenced,
  );
  return (
    <Note tone="bad" title={t.gone(session.nodeId)}>
      <p>{t.noAnswerHint}</p>
      {others.length > 0 && (
        <p className="bar">
          {others.map(it => (
            <a key={it.id} className="button" href={`${it.consoleUrl}${location.pathname}${location.search}`}>
              {t.elsewhere(it.id)}
            </a>
          ))}
        </p>
      )}
    </Note>
  );
}
