import { useState } from 'react';
import { send } from '../../api/client.ts';
import { useApi, usePreview } from '../../api/query.ts';
import type {
  EntityQuotasView,
  QuotaChangeRequest,
  QuotaChangeResponse,
  QuotaEntityView,
  QuotaListView,
} from '../../api/types.ts';
import { Button, Check, Filter, Input, Select } from '../../components/controls.tsx';
import { Dialog } from '../../components/Dialog.tsx';
import { Answer, Empty, ErrorNote } from '../../components/notes.tsx';
import { type Column, Table } from '../../components/Table.tsx';
import { Text } from '../../components/Text.tsx';
import { useToast } from '../../components/Toast.tsx';
import { useTexts } from '../../lib/language.tsx';
import { useUrlState } from '../../lib/url.ts';
import en from '../../messages/en/access.ts';
import es from '../../messages/es/access.ts';
import { REFRESH_MS, useMayChange } from './notes.tsx';

const PARTS = ['user', 'clientId', 'ip'] as const;
const IP_KEY = 'connection_creation_rate';
const EXAMPLES: Record<string, string> = {
  producer_byte_rate: '1MiB',
  consumer_byte_rate: '10MiB',
  request_percentage: '50%',
  controller_mutation_rate: '5',
  [IP_KEY]: '10',
};
const KEYS = Object.keys(EXAMPLES);

const limitOf = (quota: EntityQuotasView | undefined, key: string) =>
  quota?.limits.find(limit => limit.key === key);

const entityText = (entity: QuotaEntityView, t: typeof en) =>
  PARTS.filter(part => entity[part])
    .map(part => `${t.entityTypes[part]} ${entity[part]?.name ?? t.defaultEntity}`)
    .join(', ');

export function Quotas() {
  const quotas = useApi<QuotaListView>('/quotas', { every: REFRESH_MS });
  return <Answer of={quotas}>{list => <QuotaList list={list} />}</Answer>;
}

function QuotaList({ list }: { list: QuotaListView }) {
  const t = useTexts({ en, es });
  const [text, setText] = useUrlState('text');
  const [edited, setEdited] = useState<{ quota?: EntityQuotasView } | null>(null);
  const [removed, setRemoved] = useState<EntityQuotasView | null>(null);
  const mayChange = useMayChange(list.mayAlter);
  const nameOf = (quota: EntityQuotasView) => entityText(quota.entity, t);
  const columns: Column<EntityQuotasView>[] = [
    {
      id: 'entity',
      header: t.entity,
      width: '30%',
      sortBy: nameOf,
      cell: quota => (
        <span className="name">
          <Text of={nameOf(quota)} />
        </span>
      ),
    },
    ...KEYS.filter(key => list.quotas.some(quota => limitOf(quota, key))).map(
      (key): Column<EntityQuotasView> => ({
        id: key,
        header: t.limits[key] ?? key,
        isNumber: true,
        sortBy: quota => limitOf(quota, key)?.value,
        cell: quota => limitOf(quota, key)?.text,
      }),
    ),
  ];
  const actions: Column<EntityQuotasView> = {
    id: 'actions',
    header: t.actions,
    isNumber: true,
    cell: quota => (
      <>
        <Button look="plain" label={`${t.edit} ${nameOf(quota)}`} onClick={() => setEdited({ quota })}>
          {t.edit}
        </Button>
        <Button look="plain" label={`${t.remove} ${nameOf(quota)}`} onClick={() => setRemoved(quota)}>
          {t.remove}
        </Button>
      </>
    ),
  };
  return (
    <>
      <div className="page-head">
        <Filter label={t.searchQuotas} value={text} onChange={setText} />
        <div className="actions">
          {mayChange && (
            <Button look="primary" onClick={() => setEdited({})}>
              {t.setQuotas}
            </Button>
          )}
        </div>
      </div>
      <Table
        label={t.tabs.quotas}
        rows={list.quotas.filter(quota => nameOf(quota).toLowerCase().includes(text.toLowerCase()))}
        columns={mayChange ? [...columns, actions] : columns}
        rowKey={quota => JSON.stringify(quota.entity)}
        empty={<Empty title={text ? t.noMatch : t.noQuotas} />}
      />
      <p className="soft small">{t.quotasHint}</p>
      {edited && <SetQuotas quota={edited.quota} onClose={() => setEdited(null)} />}
      {removed && <RemoveQuotas quota={removed} onClose={() => setRemoved(null)} />}
    </>
  );
}

/** Edits the quotas of an entity. Without `quota`, the dialog also asks for the entity. */
function SetQuotas({ quota, onClose }: { quota: EntityQuotasView | undefined; onClose: () => void }) {
  const t = useTexts({ en, es });
  const toast = useToast();
  const [type, setType] = useState('user');
  /** Null selects the default entity. */
  const [names, setNames] = useState<Record<(typeof PARTS)[number], string | null>>({
    user: '',
    clientId: '',
    ip: '',
  });
  const [typed, setTyped] = useState<Record<string, string>>({});

  const parts = PARTS.filter(part => part === type || (type === 'both' && part !== 'ip'));
  const entity: QuotaEntityView =
    quota?.entity ?? Object.fromEntries(parts.map(part => [part, { name: names[part] }]));
  const keys = KEYS.filter(key => (key === IP_KEY) === Boolean(entity.ip));
  const initial = (key: string) => limitOf(quota, key)?.text ?? '';
  const value = (key: string) => typed[key] ?? initial(key);
  const changed = keys.filter(key => value(key) !== initial(key));
  const body: QuotaChangeRequest = {
    entity,
    set: Object.fromEntries(changed.filter(key => value(key) !== '').map(key => [key, value(key)])),
    unset: changed.filter(key => value(key) === ''),
  };
  const isComplete = changed.length > 0 && PARTS.every(part => entity[part]?.name !== '');
  const preview = usePreview<QuotaChangeResponse>('/quotas', isComplete ? body : null);
  const changes = preview.data?.changes ?? [];
  const save = async () => {
    await send('POST', '/quotas', body);
    toast(t.quotasSet);
  };
  return (
    <Dialog
      title={quota ? entityText(entity, t) : t.setQuotas}
      action={t.setQuotas}
      onAction={save}
      onClose={onClose}
      isReady={preview.isSuccess && changes.length > 0}
      changes={changes.map(({ key, before, after }) => ({
        what: t.limits[key],
        before: before ?? t.notSet,
        after: after ?? t.notSet,
      }))}
    >
      {!quota && (
        <>
          <Select isField label={t.entity} value={type} onChange={setType} options={t.entityTypes} />
          <div className="fields">
            {parts.map(part => (
              <div key={part}>
                <Input
                  label={t.entityTypes[part]}
                  disabled={names[part] === null}
                  value={names[part] ?? t.defaultEntity}
                  onChange={name => setNames({ ...names, [part]: name })}
                />
                <Check
                  label={t.defaults[part]}
                  value={names[part] === null}
                  onChange={is => setNames({ ...names, [part]: is ? null : '' })}
                />
              </div>
            ))}
          </div>
        </>
      )}
      {keys.map(key => (
        <Input
          key={key}
          label={t.limits[key] ?? key}
          hint={`${key}: ${t.limitUnits[key]}, ${t.suchAs} ${EXAMPLES[key]}`}
          value={value(key)}
          onChange={text => setTyped({ ...typed, [key]: text })}
        />
      ))}
      {quota && <p className="soft small">{t.clearHint}</p>}
      {preview.error && <ErrorNote error={preview.error} />}
    </Dialog>
  );
}

function RemoveQuotas({ quota, onClose }: { quota: EntityQuotasView; onClose: () => void }) {
  const t = useTexts({ en, es });
  const toast = useToast();
  const remove = async () => {
    const body: QuotaChangeRequest = { entity: quota.entity, unset: quota.limits.map(limit => limit.key) };
    await send('POST', '/quotas', body);
    toast(t.quotasRemoved);
  };
  return (
    <Dialog
      title={entityText(quota.entity, t)}
      action={t.removeQuotas}
      onAction={remove}
      onClose={onClose}
      isDangerous
      changes={quota.limits.map(({ key, text }) => ({ what: t.limits[key], before: text, after: t.notSet }))}
    />
  );
}
