import './schemas.css';
import { useState } from 'react';
import { Link } from 'wouter';
import { useApi } from '../../api/query.ts';
import type { SubjectDetail } from '../../api/types.ts';
import { usePermissions } from '../../app/permissions.ts';
import { Button, Select } from '../../components/controls.tsx';
import { Facts } from '../../components/Facts.tsx';
import { Answer } from '../../components/notes.tsx';
import { Text } from '../../components/Text.tsx';
import { useTexts } from '../../lib/language.tsx';
import { useUrlState } from '../../lib/url.ts';
import en from '../../messages/en/schemas.ts';
import es from '../../messages/es/schemas.ts';
import { DeleteVersions, SetCompatibility } from './dialogs.tsx';
import { RegisterSchema } from './RegisterSchema.tsx';
import { SchemaDiff } from './SchemaDiff.tsx';

type Action = 'register' | 'compatibility' | 'deleteVersion' | 'deleteSubject';

/** One version of a subject, and what has changed in it. */
export function SubjectPage({ name }: { name: string }) {
  const t = useTexts({ en, es });
  const [version, setVersion] = useUrlState('version');
  const [against, setAgainst] = useUrlState('against');
  const params = { name, version: version || undefined, against: against || undefined };
  const subject = useApi<SubjectDetail>('/subject', { params, every: 10_000 });
  const { allowsChange } = usePermissions('SUBJECT', name);
  const isCheckOnly = !allowsChange('WRITE');
  // A dialog keeps the version that was shown when it opened, even if a newer one is registered in the meantime.
  const [dialog, setDialog] = useState<{ action: Action; shown: SubjectDetail } | null>(null);
  const close = () => setDialog(null);
  return (
    <div className="page">
      <div className="page-head">
        <h1 className="name">
          <Text of={name} />
        </h1>
        <span className="actions small">
          <Link href="/schemas">{t.all}</Link>
        </span>
      </div>
      <Answer of={subject}>
        {it => {
          const options = it.versions.map((number): [string, string] => [`${number}`, `${number}`]);
          const open = (action: Action) => () => setDialog({ action, shown: it });
          return (
            <>
              <Facts
                of={[
                  ['ID', it.id],
                  [t.type, it.schemaType],
                  [t.compatibility, it.compatibility, 'compatibility'],
                ]}
              />
              {allowsChange('DESCRIBE') && (
                <div className="bar">
                  <Button look="primary" onClick={open('register')}>
                    {isCheckOnly ? t.check : t.newVersion}
                  </Button>
                  {allowsChange('ALTER_CONFIGS') && (
                    <Button onClick={open('compatibility')}>{t.setCompatibility}</Button>
                  )}
                  {allowsChange('DELETE') && (
                    <>
                      <Button look="danger" onClick={open('deleteVersion')}>
                        {t.deleteVersion(it.version)}
                      </Button>
                      <Button look="danger" onClick={open('deleteSubject')}>
                        {t.deleteSubject}
                      </Button>
                    </>
                  )}
                </div>
              )}
              <div className="schema-versions">
                <Select
                  isField
                  label={t.version}
                  value={`${it.version}`}
                  options={options}
                  onChange={setVersion}
                />
                <Select
                  isField
                  label={t.against}
                  value={`${it.against ?? it.version}`}
                  options={options}
                  onChange={setAgainst}
                />
              </div>
              <SchemaDiff lines={it.lines} />
            </>
          );
        }}
      </Answer>
      {dialog?.action === 'register' && (
        <RegisterSchema name={name} isCheckOnly={isCheckOnly} from={dialog.shown} onClose={close} />
      )}
      {dialog?.action === 'compatibility' && (
        <SetCompatibility name={name} level={dialog.shown.compatibility} onClose={close} />
      )}
      {dialog?.action === 'deleteVersion' && (
        <DeleteVersions
          name={name}
          versions={dialog.shown.versions}
          version={dialog.shown.version}
          onClose={close}
        />
      )}
      {dialog?.action === 'deleteSubject' && (
        <DeleteVersions name={name} versions={dialog.shown.versions} onClose={close} />
      )}
    </div>
  );
}
