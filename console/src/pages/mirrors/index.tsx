import { useApi } from '../../api/query.ts';
import type { MirrorListView } from '../../api/types.ts';
import { Answer, IfComplete, Note } from '../../components/notes.tsx';
import { useTexts } from '../../lib/language.tsx';
import en from '../../messages/en/mirrors.ts';
import es from '../../messages/es/mirrors.ts';
import { Mirror } from './Mirror.tsx';

const EXAMPLE = `clusters = A, B
A.bootstrap.servers = SOURCE_HOST:9092
B.bootstrap.servers = TARGET_HOST:9092
preserve.offsets = true
A->B.enabled = true`;

/** Which mirrors write into this cluster, and are they copying? */
export default function Mirrors() {
  const t = useTexts({ en, es });
  // Each request replays the position topics, so it is repeated less often.
  const answer = useApi<MirrorListView>('/mirrors', { every: 15_000 });
  return (
    <div className="page">
      <h1>{t.title}</h1>
      <Answer of={answer}>
        {({ mirrors, omitted }) => (
          <>
            {omitted > 0 && <Note tone="warn" title={t.omitted(omitted)} />}
            {mirrors.length === 0 ? (
              <IfComplete>
                <section className="panel section">
                  <h2>{t.none}</h2>
                  <p>{t.noneHint}</p>
                  <pre className="verbatim">{EXAMPLE}</pre>
                  <p>
                    {t.noneRun} <code>kcli mirror run mm2.properties</code>
                  </p>
                  <p className="soft">{t.noneRights}</p>
                </section>
              </IfComplete>
            ) : (
              <p className="soft">
                {t.scope} <code>kcli mirror status mm2.properties</code>
              </p>
            )}
            {mirrors.map(mirror => (
              <Mirror key={`${mirror.positionTopic} ${mirror.source}`} of={mirror} />
            ))}
          </>
        )}
      </Answer>
    </div>
  );
}
