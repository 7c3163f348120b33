import { useState } from 'react';
import type { Config } from '../api/types.ts';
import { useTexts } from '../lib/language.tsx';
import { useUrlState } from '../lib/url.ts';
import en from '../messages/en/configs.ts';
import es from '../messages/es/configs.ts';
import { Badge } from './Badge.tsx';
import { ConfigDialog, type ConfigScope } from './ConfigDialog.tsx';
import { ConfigValue } from './ConfigValue.tsx';
import { Button, Check, Filter } from './controls.tsx';
import { Empty } from './notes.tsx';
import { Table } from './Table.tsx';
import { Hint } from './Term.tsx';

interface Props<T> {
  configs: T[];
  /** The levels at which a config can be changed. */
  scopesOf: (config: T) => ConfigScope[];
  /** Whether the list starts with all configs, or only with those that differ from their defaults. */
  initialFilter: 'all' | 'changed';
  mayEdit: boolean;
}

/** The topic configs that are changed most often. */
const COMMON = [
  'cleanup.policy',
  'compression.type',
  'max.message.bytes',
  'min.insync.replicas',
  'retention.bytes',
  'retention.ms',
];

/** Configs that are set come first, then the common ones. Configs without effect come last. */
const relevance = ({ isIgnored, isDefault, source, name }: Config) =>
  [Number(isIgnored), Number(isDefault), source, Number(!COMMON.includes(name))].join(' ');

/** Settings of a broker or topic: their values, where they come from, what they mean. */
export function Configs<T extends Config>({ configs, scopesOf, initialFilter, mayEdit }: Props<T>) {
  const t = useTexts({ en, es });
  const [text, setText] = useUrlState('config');
  const [scope, setScope] = useUrlState('configs', initialFilter);
  const [edited, setEdited] = useState<T | null>(null);
  const editButton = (config: T) =>
    !config.isReadOnly && (
      <Button look="plain" label={`${t.edit} ${config.name}`} onClick={() => setEdited(config)}>
        {t.edit}
      </Button>
    );
  const wanted = text.toLowerCase();
  const shown = configs.filter(
    it => (scope === 'all' || wanted !== '' || !it.isDefault) && it.name.toLowerCase().includes(wanted),
  );
  return (
    <section className="section">
      <div className="bar">
        <h2>{t.title}</h2>
        <Filter label={t.filter} value={text} onChange={setText} />
        <Check
          label={t.onlyChanged}
          value={scope !== 'all' && wanted === ''}
          isDisabled={wanted !== ''}
          onChange={is => setScope(is ? 'changed' : 'all')}
        />
      </div>
      <Table
        label={t.title}
        rows={shown}
        rowKey={it => it.name}
        sortParam="configSort"
        initialSort="source"
        empty={<Empty title={t.noMatch} isComplete />}
        columns={[
          {
            id: 'name',
            header: t.key,
            sortBy: it => it.name,
            width: '38%',
            cell: it => (
              <>
                {it.documentation ? (
                  <Hint text={it.documentation}>
                    <code className="name">{it.name}</code>
                  </Hint>
                ) : (
                  <code className="name">{it.name}</code>
                )}{' '}
                {it.isIgnored && <Badge tone="quiet">{t.ignored}</Badge>}
              </>
            ),
          },
          {
            id: 'value',
            header: t.value,
            width: '34%',
            cell: it => (
              <span className={it.isDefault ? undefined : 'strong'}>
                <ConfigValue of={it} isSensitive={it.isSensitive} />
              </span>
            ),
          },
          {
            id: 'source',
            header: t.source,
            sortBy: relevance,
            isExtra: true,
            cell: it => <span className="soft">{t.sources[it.source] ?? it.source}</span>,
          },
          ...(mayEdit ? [{ id: 'actions', header: t.actions, isNumber: true, cell: editButton }] : []),
        ]}
      />
      {edited && <ConfigDialog config={edited} scopes={scopesOf(edited)} onClose={() => setEdited(null)} />}
    </section>
  );
}
