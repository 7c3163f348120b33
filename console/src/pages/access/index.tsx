import '../topics/topics.css';
import { Link } from 'wouter';
import { useApi } from '../../api/query.ts';
import type { AclListView, Events } from '../../api/types.ts';
import { Answer } from '../../components/notes.tsx';
import { useTexts } from '../../lib/language.tsx';
import { usePathPart } from '../../lib/url.ts';
import en from '../../messages/en/access.ts';
import es from '../../messages/es/access.ts';
import { EventList } from '../timeline/EventList.tsx';
import { AclCheck } from './AclCheck.tsx';
import { Acls } from './Acls.tsx';
import { AuthorizedAnswer, NoAuthorizer, REFRESH_MS } from './notes.tsx';
import { Quotas } from './Quotas.tsx';
import { Users } from './Users.tsx';

const EVENT_CODES = 'aclCreated,aclDeleted,userCreated,userChanged,userDeleted,quotaChanged';

/** ACLs, SASL/SCRAM users and quotas, with the history of their changes. */
export default function Access() {
  const t = useTexts({ en, es });
  const tab = usePathPart(1);
  return (
    <div className="page">
      <h1>{t.title}</h1>
      <nav className="tabs" aria-label={t.title}>
        {Object.entries(t.tabs).map(([path, words]) => (
          <Link
            key={path}
            href={`/access${path && `/${path}`}`}
            aria-current={path === tab ? 'page' : undefined}
          >
            {words}
          </Link>
        ))}
      </nav>
      {tab === 'users' ? (
        <Users />
      ) : tab === 'quotas' ? (
        <Quotas />
      ) : tab === 'history' ? (
        <History />
      ) : (
        <AclTab isCheck={tab === 'check'} />
      )}
    </div>
  );
}

function AclTab({ isCheck }: { isCheck: boolean }) {
  const acls = useApi<AclListView>('/acls', { every: REFRESH_MS });
  return (
    <AuthorizedAnswer of={acls} operation="Describe">
      {list =>
        !list.hasAuthorizer ? <NoAuthorizer /> : isCheck ? <AclCheck list={list} /> : <Acls list={list} />
      }
    </AuthorizedAnswer>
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
