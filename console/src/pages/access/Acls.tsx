import { useState } from 'react';
import type { AclListView, AclView } from '../../api/types.ts';
import { Badge } from '../../components/Badge.tsx';
import { Button, Filter, Select } from '../../components/controls.tsx';
import { Empty, Note } from '../../components/notes.tsx';
import { type Column, Table } from '../../components/Table.tsx';
import { Text } from '../../components/Text.tsx';
import { useTexts } from '../../lib/language.tsx';
import { useUrlState } from '../../lib/url.ts';
import en from '../../messages/en/access.ts';
import es from '../../messages/es/access.ts';
import { AclResource, kafkaName, typeOptions } from './acl.tsx';
import { CreateAcls, DeleteAcls } from './aclDialogs.tsx';
import { AclWarnings, useMayChange } from './notes.tsx';

/** The API's limit for one request. */
const DELETIONS_MAX = 1000;

const searchText = (acl: AclView) =>
  `${acl.principal} ${acl.permission} ${kafkaName(acl.operation)} ${acl.resourceName} ${acl.host}`;

export function Acls({ list }: { list: AclListView }) {
  const t = useTexts({ en, es });
  const [text, setText] = useUrlState('text');
  const [principal, setPrincipal] = useUrlState('principal');
  const [type, setType] = useUrlState('type');
  const [isCreating, setCreating] = useState(false);
  const [deleted, setDeleted] = useState<AclView[] | null>(null);
  const mayChange = useMayChange(list.mayAlter);

  const principals = new Set([principal, ...list.acls.map(acl => acl.principal)].filter(Boolean).sort());
  const isFiltered = text !== '' || principal !== '' || type !== '';
  const rows = list.acls.filter(
    acl =>
      (principal === '' || acl.principal === principal) &&
      (type === '' || acl.resourceType === type) &&
      searchText(acl).toLowerCase().includes(text.toLowerCase()),
  );
  const columns: Column<AclView>[] = [
    {
      id: 'principal',
      header: t.principal,
      sortBy: acl => acl.principal,
      cell: acl => (
        <span className="name">
          <Text of={acl.principal} />
        </span>
      ),
    },
    {
      id: 'permission',
      header: t.permission,
      sortBy: acl => acl.permission,
      cell: acl => (
        <Badge tone={acl.permission === 'DENY' ? 'bad' : 'ok'}>{t.permissions[acl.permission]}</Badge>
      ),
    },
    {
      id: 'operation',
      header: t.operation,
      sortBy: acl => acl.operation,
      cell: acl => kafkaName(acl.operation),
    },
    {
      id: 'resource',
      header: t.resource,
      width: '30%',
      sortBy: acl => `${acl.resourceType} ${acl.resourceName}`,
      cell: acl => (
        <span className="name">
          <AclResource of={acl} />
        </span>
      ),
    },
    { id: 'host', header: t.host, sortBy: acl => acl.host, cell: acl => <Text of={acl.host} /> },
  ];
  const actions: Column<AclView> = {
    id: 'actions',
    header: t.actions,
    isNumber: true,
    cell: acl => (
      <Button look="plain" label={`${t.delete} ${searchText(acl)}`} onClick={() => setDeleted([acl])}>
        {t.delete}
      </Button>
    ),
  };
  return (
    <>
      <div className="page-head">
        <Filter label={t.searchAcls} value={text} onChange={setText} />
        <Select
          label={t.principal}
          value={principal}
          onChange={setPrincipal}
          options={[['', t.allPrincipals], ...[...principals].map((name): [string, string] => [name, name])]}
        />
        <Select
          label={t.resourceType}
          value={type}
          onChange={setType}
          options={[['', t.allTypes], ...typeOptions(list)]}
        />
        <div className="actions">
          {mayChange && isFiltered && rows.length > 1 && rows.length <= DELETIONS_MAX && (
            <Button look="danger" onClick={() => setDeleted(rows)}>
              {t.deleteAcls(rows.length)}
            </Button>
          )}
          {mayChange && (
            <Button look="primary" onClick={() => setCreating(true)}>
              {t.createAcls}
            </Button>
          )}
        </div>
      </div>
      {list.allowsWithoutAcl && (
        <Note tone="warn" title="allow.everyone.if.no.acl.found=true">
          {t.allowsWithoutAcl}
        </Note>
      )}
      <AclWarnings of={list.warnings} />
      <Table
        label={t.tabs['']}
        rows={rows}
        columns={mayChange ? [...columns, actions] : columns}
        rowKey={acl => JSON.stringify(acl)}
        initialSort="principal"
        empty={<Empty title={isFiltered ? t.noMatch : t.noAcls} />}
      />
      {isCreating && <CreateAcls list={list} principal={principal} onClose={() => setCreating(false)} />}
      {deleted && <DeleteAcls acls={deleted} onClose={() => setDeleted(null)} />}
    </>
  );
}
