import '../topics/topics.css';
import { Link } from 'wouter';
import { useApi } from '../../api/query.ts';
import type { AclListView, Events } from '../../api/types.ts';
import { usePermissions } from '../../app/permissions.ts';
import { Answer } from '../../components/notes.tsx';
import { Requires } from '../../components/Requires.tsx';
import { useTexts } from '../../lib/language.tsx';
import { usePathPart } from '../../lib/url.ts';
import en from '../../messages/en/access.ts';
import es from '../../messages/es/access.ts';
import { EventList } from '../timeline/EventList.tsx';
import { AclCheck } from './AclCheck.tsx';
import { Acls } from './Acls.tsx';
import { NoAuthorizer, REFRESH_MS } from './notes.tsx';
import { Quotas } from './Quotas.tsx';
import { Users } from './Users.tsx';

const EVENT_CODES = 'aclCreated,aclDeleted,userCreated,userChanged,userDeleted,quotaChanged';

const operationOf = (tab: string) => (tab === 'quotas' ? 'DESCRIBE_CONFIGS' : 'DESCRIBE');

/** ACLs, SASL/SCRAM users and quotas, with the history of their changes. */
export default function Access() {
  const t = useTexts({ en, es });
  const { allows } = usePermissions('CLUSTER');
  const tab = usePathPart(1) || (allows('DESCRIBE') ? '' : 'quotas');
  return (
    <div className="page">
      <h1>{t.title}</h1>
      <nav className="tabs" aria-label={t.title}>
        {Object.entries(t.tabs)
          .filter(([path]) => path === 'history' || allows(operationOf(path)))
          .map(([path, words]) => (
            <Link
              key={path}
              href={`/access${path && `/${path}`}`}
              aria-current={path === tab ? 'page' : undefined}
            >
              {words}
            </Link>
          ))}
      </nav>
      {tab === 'history' ? (
        <History />
      ) : (
        <Requires operation={operationOf(tab)}>
          {tab === 'users' ? <Users /> : tab === 'quotas' ? <Quotas /> : <AclTab isCheck={tab === 'check'} />}
        </Requires>
      )}
    </div>
  );
}

function AclTab({ isCheck }: { isCheck: boolean }) {
  const acls = useApi<AclListView>('/acls', { every: REFRESH_MS });
  return (
    <Answer of={acls}>
      {list =>
        !list.hasAuthorizer ? <NoAuthorizer /> : isCheck ? <AclCheck list={list} /> : <Acls list={list} />
      }
    </Answer>
  );
}

function History() {
  const t = useTexts({ en, es });
  const events = useApi<Events>('/events', { params: { kind: EVENT_CODES, since: 0, limit: 1000 } });
  return (
    <>
      <p className="soft small">{t.historyHint}</p>
      <Answer of={events}>{({ events }) => <EventList of={events} />}</Answer>
    </>
  );
}
