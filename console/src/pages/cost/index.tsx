import { useSearch } from 'wouter/use-browser-location';
import { useApi } from '../../api/query.ts';
import type { CostEstimate, CostItem, CostSaving, CostView } from '../../api/types.ts';
import { Input } from '../../components/controls.tsx';
import { Facts } from '../../components/Facts.tsx';
import { Answer, Empty, Note } from '../../components/notes.tsx';
import { type Column, Table } from '../../components/Table.tsx';
import { decimal, duration, integer } from '../../lib/format.ts';
import { useLanguage, useTexts } from '../../lib/language.tsx';
import { useUrlState } from '../../lib/url.ts';
import en from '../../messages/en/cost.ts';
import es from '../../messages/es/cost.ts';

type PriceName = keyof typeof en.priceNames;
const PRICE_NAMES = Object.keys(en.priceNames) as PriceName[];

/** Estimates the monthly bill, at prices that are kept in the page's address. */
export default function Cost() {
  const t = useTexts({ en, es });
  const search = new URLSearchParams(useSearch());
  // Spanish has a decimal comma.
  const params = Object.fromEntries(
    PRICE_NAMES.map(name => [name, search.get(name)?.trim().replace(',', '.')]).filter(([, text]) => text),
  );
  const answer = useApi<CostView>('/cost', { params, every: 15_000 });
  return (
    <div className="page">
      <div className="page-head">
        <h1>{t.title}</h1>
      </div>
      <p className="soft">{t.hint}</p>
      <Answer of={answer}>{({ estimate }) => <Estimate of={estimate} />}</Answer>
      <section className="section">
        <h2>{t.prices}</h2>
        <p className="soft">{t.pricesHint}</p>
        <div className="fields">
          {PRICE_NAMES.map(name => (
            <PriceInput key={name} name={name} current={answer.data?.estimate.prices[name]} />
          ))}
        </div>
      </section>
    </div>
  );
}

function PriceInput({ name, current }: { name: PriceName; current: number | undefined }) {
  const t = useTexts({ en, es });
  const [text, setText] = useUrlState(name);
  return (
    <Input
      label={t.priceNames[name]}
      inputMode="decimal"
      placeholder={current?.toString()}
      value={text}
      onChange={setText}
    />
  );
}

function Estimate({ of }: { of: CostEstimate }) {
  const t = useTexts({ en, es });
  const { language } = useLanguage();
  const amount = (value: number) => decimal(value, language);
  const items: Column<CostItem>[] = [
    { id: 'item', header: t.item, cell: item => t.items[item.kind] },
    {
      id: 'quantity',
      header: t.quantity,
      isNumber: true,
      isExtra: true,
      cell: item => amount(item.quantity),
    },
    {
      id: 'cost',
      header: t.cost,
      isNumber: true,
      sortBy: item => item.cost,
      cell: item => amount(item.cost),
    },
    {
      id: 'share',
      header: t.share,
      isExtra: true,
      cell: item => <progress value={item.cost} max={of.total || 1} aria-label={t.items[item.kind]} />,
    },
  ];
  const savings: Column<CostSaving>[] = [
    {
      id: 'change',
      header: t.change,
      cell: saving => (
        <>
          {t.changes[saving.kind]} <code className="name">{saving.setting}</code>
        </>
      ),
    },
    { id: 'saving', header: t.upTo, isNumber: true, cell: saving => amount(saving.saving) },
  ];
  return (
    <>
      <Facts
        of={[
          [t.total, amount(of.total)],
          [t.window, duration(of.windowSeconds * 1000, language)],
          [t.zones, of.zoneCount],
        ]}
      />
      {of.zoneCount === 0 && <Note tone="info" title={t.noRacks} />}
      {of.zoneCount > 1 && of.unknownZonePercent >= 1 && (
        <Note tone="info" title={t.unknownZones(integer(of.unknownZonePercent, language))} />
      )}
      {of.notRedirected.clients.length > 0 && (
        <Note tone="info" title={t.notRedirected(amount(of.notRedirected.cost))}>
          {of.notRedirected.clients.join(', ')}
        </Note>
      )}
      <Table label={t.title} rows={of.items} columns={items} rowKey={item => item.kind} />
      <section className="section">
        <h2>{t.savings}</h2>
        <Table
          label={t.savings}
          rows={of.savings}
          columns={savings}
          rowKey={saving => saving.kind}
          empty={<Empty title={t.noSavings} />}
        />
      </section>
    </>
  );
}
