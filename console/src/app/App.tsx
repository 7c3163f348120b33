import { useQueryClient } from '@tanstack/react-query';
import { useRef } from 'react';
import { Route, Switch } from 'wouter';
import { useApi } from '../api/query.ts';
import { useLiveStream } from '../api/stream.ts';
import type { Session } from '../api/types.ts';
import { Answer, Empty } from '../components/notes.tsx';
import { useTexts } from '../lib/language.tsx';
import en from '../messages/en/shared.ts';
import es from '../messages/es/shared.ts';
import Brokers from '../pages/brokers/index.tsx';
import Charts from '../pages/charts/index.tsx';
import Groups from '../pages/groups/index.tsx';
import Overview from '../pages/overview/index.tsx';
import Quorum from '../pages/quorum/index.tsx';
import Schemas from '../pages/schemas/index.tsx';
import Login from '../pages/session/index.tsx';
import Timeline from '../pages/timeline/index.tsx';
import Topics from '../pages/topics/index.tsx';
import { Shell } from './Shell.tsx';

export function App() {
  const session = useApi<Session>('/session');
  return (
    <Answer of={session}>
      {session =>
        session.mustLogIn && session.user === null ? <Login session={session} /> : <Pages session={session} />
      }
    </Answer>
  );
}

function Pages({ session }: { session: Session }) {
  const t = useTexts({ en, es });
  useFreshAnswers();
  return (
    <Shell session={session}>
      <Switch>
        <Route path="/" component={Overview} />
        <Route path="/brokers/*?" component={Brokers} />
        <Route path="/quorum" component={Quorum} />
        <Route path="/charts" component={Charts} />
        <Route path="/timeline" component={Timeline} />
        <Route path="/topics/*?" component={Topics} />
        <Route path="/groups" component={Groups} />
        <Route path="/schemas" component={Schemas} />
        <Route>
          <h1 className="unseen">{t.noPage}</h1>
          <Empty title={t.noPage}>{t.noPageHint}</Empty>
        </Route>
      </Switch>
    </Shell>
  );
}

const CALM_MS = 250;

/** When something happens in the cluster, every page that is open asks again at once. */
function useFreshAnswers(): void {
  const queries = useQueryClient();
  const state = useRef({ isAsking: false, isStale: false }).current;
  // One failover is hundreds of events: a round of questions ends before the next one begins.
  const askAgain = async () => {
    state.isStale = true;
    if (state.isAsking) return;
    state.isAsking = true;
    while (state.isStale) {
      await new Promise(resolve => setTimeout(resolve, CALM_MS));
      state.isStale = false;
      await queries.invalidateQueries({ predicate: query => !query.meta?.isMeasured });
    }
    state.isAsking = false;
  };
  // What happened before the stream was open is in no answer yet.
  useLiveStream('/events/live', askAgain, () => queries.invalidateQueries({ queryKey: ['/events'] }));
}
