import { useState } from 'react';
import { Link } from 'wouter';
import { useApi } from '../../api/query.ts';
import type { SubjectSummary, Subjects } from '../../api/types.ts';
import { usePermissions } from '../../app/permissions.ts';
import { Button, Filter } from '../../components/controls.tsx';
import { Answer, Empty } from '../../components/notes.tsx';
import { type Column, Table } from '../../components/Table.tsx';
import { Text } from '../../components/Text.tsx';
import { useTexts } from '../../lib/language.tsx';
import { subjectHref, useUrlState } from '../../lib/url.ts';
import en from '../../messages/en/schemas.ts';
import es from '../../messages/es/schemas.ts';
import { SetCompatibility } from './dialogs.tsx';
import { RegisterSchema } from './RegisterSchema.tsx';

/** Which schemas are registered? */
export function SubjectsPage() {
  const t = useTexts({ en, es });
  const [text, setText] = useUrlState('text');
  const answer = useApi<Subjects>('/subjects', { every: 10_000 });
  const maySetDefault = usePermissions('CLUSTER').allowsChange('ALTER_CONFIGS');
  const mayRegister = usePermissions('SUBJECT').allowsChange('WRITE');
  const level = answer.data?.defaultCompatibility;
  const [dialog, setDialog] = useState<'register' | 'compatibility' | null>(null);
  const close = () => setDialog(null);
  const plain = (id: keyof SubjectSummary, header: string, isExtra = true): Column<SubjectSummary> => ({
    id,
    header,
    isExtra,
    isNumber: id === 'version' || id === 'id',
    sortBy: it => it[id],
    cell: it => it[id],
  });
  const columns: Column<SubjectSummary>[] = [
    {
      ...plain('subject', 'Subject', false),
      term: 'subject',
      width: '40%',
      cell: it => (
        <Link href={subjectHref(it.subject)} className="name">
          <Text of={it.subject} />
        </Link>
      ),
    },
    plain('schemaType', t.type),
    { ...plain('compatibility', t.compatibility), term: 'compatibility' },
    plain('version', t.version, false),
    plain('id', 'ID'),
  ];
  const empty = (isOn: boolean) => (
    <Empty title={isOn ? t.none : t.off}>
      <p>{isOn ? t.noneHint : t.offHint}</p>
      <code>
        {isOn
          ? 'kcli registry schema register ciudades-value ciudad.avsc'
          : 'schema.registry.listeners=HTTP://localhost:8081'}
      </code>
    </Empty>
  );
  return (
    <div className="page">
      <div className="page-head">
        <h1>{t.title}</h1>
        <div className="actions">
          <Filter label={t.search} value={text} onChange={setText} />
          {maySetDefault && answer.data?.isOn && (
            <Button onClick={() => setDialog('compatibility')}>{t.defaultCompatibility}</Button>
          )}
          {mayRegister && answer.data?.isOn && (
            <Button look="primary" onClick={() => setDialog('register')}>
              {t.register}
            </Button>
          )}
        </div>
      </div>
      <Answer of={answer}>
        {({ isOn, subjects }) => (
          <Table
            label={t.all}
            rows={subjects.filter(it => it.subject.toLowerCase().includes(text.toLowerCase()))}
            columns={columns}
            rowKey={it => it.subject}
            rowHref={it => subjectHref(it.subject)}
            initialSort="subject"
            empty={subjects.length > 0 ? <Empty title={t.noMatch} /> : empty(isOn)}
          />
        )}
      </Answer>
      {dialog === 'register' && <RegisterSchema onClose={close} />}
      {dialog === 'compatibility' && level && <SetCompatibility level={level} onClose={close} />}
    </div>
  );
}
