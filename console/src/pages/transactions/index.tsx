import { Filter } from '../../components/controls.tsx';
import { useTexts } from '../../lib/language.tsx';
import { useUrlState } from '../../lib/url.ts';
import en from '../../messages/en/transactions.ts';
import es from '../../messages/es/transactions.ts';
import { OpenTransactions } from './OpenTransactions.tsx';
import { PartitionTransactions } from './PartitionTransactions.tsx';

/** Which transactions are open, and which of them block consumers forever? */
export default function Transactions() {
  const t = useTexts({ en, es });
  const [text, setText] = useUrlState('text');
  const matches = (names: string[]) => names.some(name => name.toLowerCase().includes(text.toLowerCase()));
  return (
    <div className="page">
      <div className="page-head">
        <h1>{t.title}</h1>
        <div className="actions">
          <Filter label={t.search} value={text} onChange={setText} />
        </div>
      </div>
      <OpenTransactions matches={matches} />
      <PartitionTransactions matches={matches} />
    </div>
  );
}
