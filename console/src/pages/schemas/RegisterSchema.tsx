import { useState } from 'react';
import { useLocation } from 'wouter';
import { part, send } from '../../api/client.ts';
import { usePreview } from '../../api/query.ts';
import type {
  RegisterSchemaRequest,
  RegisterSchemaResponse,
  SchemaReferenceView,
  SubjectDetail,
} from '../../api/types.ts';
import { Button, Input, Select } from '../../components/controls.tsx';
import { Dialog } from '../../components/Dialog.tsx';
import { ErrorNote, Note } from '../../components/notes.tsx';
import { Text } from '../../components/Text.tsx';
import { useToast } from '../../components/Toast.tsx';
import { useTexts } from '../../lib/language.tsx';
import { subjectHref } from '../../lib/url.ts';
import en from '../../messages/en/schemas.ts';
import es from '../../messages/es/schemas.ts';
import { SchemaDiff } from './SchemaDiff.tsx';

const TYPES = { AVRO: 'Avro', PROTOBUF: 'Protobuf', JSON: 'JSON Schema', XML: 'XML Schema' };
/** The registry's number for the latest version. */
const LATEST = -1;

interface Props {
  /** The subject and the version to start from. Without them, the user names the subject. */
  name?: string;
  from?: SubjectDetail;
  /** The user may check a schema, but not register it. */
  isCheckOnly?: boolean;
  onClose: () => void;
}

/** Checks a schema against its subject, shows the differences from the latest version, and registers it. */
export function RegisterSchema({ name, from, isCheckOnly, onClose }: Props) {
  const t = useTexts({ en, es });
  const toast = useToast();
  const [, go] = useLocation();
  const [subject, setSubject] = useState(name ?? '');
  const [form, setForm] = useState<Required<Omit<RegisterSchemaRequest, 'dryRun'>>>({
    schemaType: from?.schemaType ?? 'AVRO',
    schema: from?.schema ?? '',
    references: from?.references ?? [],
  });
  // A check can take the registry a second, so it runs on request, and holds until the form is edited.
  const [isChecked, setChecked] = useState(false);
  const edit = (change: Partial<typeof form>) => {
    setChecked(false);
    setForm({ ...form, ...change });
  };
  const path = `/subject/versions?name=${part(subject)}`;
  const check = usePreview<RegisterSchemaResponse>(path, isChecked ? form : null);
  const result = check.isSuccess ? check.data : undefined;
  const register = async () => {
    const { version } = await send<RegisterSchemaResponse>('POST', path, form);
    toast(t.registered(version));
    go(subjectHref(subject));
  };
  return (
    <Dialog
      title={isCheckOnly ? t.check : name === undefined ? t.register : t.newVersion}
      {...(!isCheckOnly && { action: t.registerAction, onAction: register })}
      onClose={onClose}
      isWide
      isReady={result?.reasons.length === 0 && result.version === null}
    >
      <div className="fields">
        <Input
          label="Subject"
          hint={name === undefined && t.subjectHint}
          readOnly={name !== undefined}
          value={subject}
          onChange={text => {
            setChecked(false);
            setSubject(text);
          }}
        />
        <Select
          isField
          label={t.type}
          value={form.schemaType}
          options={TYPES}
          onChange={schemaType => edit({ schemaType })}
        />
      </div>
      <Input label={t.schema} rows={10} value={form.schema} onChange={schema => edit({ schema })} />
      <References of={form.references} onChange={references => edit({ references })} />
      <div className="bar">
        <Button onClick={() => (isChecked ? check.refetch() : setChecked(true))}>{t.check}</Button>
        <Button
          look="plain"
          onClick={() =>
            edit({ references: [...form.references, { name: '', subject: '', version: LATEST }] })
          }
        >
          {t.addReference}
        </Button>
        {!isChecked && <span className="soft small">{t.checkFirst}</span>}
      </div>
      {check.error && <ErrorNote error={check.error} />}
      {result && <CheckResult of={result} />}
    </Dialog>
  );
}

interface ReferencesProps {
  of: SchemaReferenceView[];
  onChange: (references: SchemaReferenceView[]) => void;
}

function References({ of, onChange }: ReferencesProps) {
  const t = useTexts({ en, es });
  return of.map((reference, index) => {
    const edit = (change: Partial<SchemaReferenceView>) =>
      onChange(of.with(index, { ...reference, ...change }));
    return (
      // biome-ignore lint/suspicious/noArrayIndexKey: every field of a reference can be edited
      <div key={index} className="fields schema-reference">
        <Input label={t.referenceName} value={reference.name} onChange={name => edit({ name })} />
        <Input label={t.referenceSubject} value={reference.subject} onChange={subject => edit({ subject })} />
        <Input
          label={t.referenceVersion}
          type="number"
          min={1}
          placeholder={t.latest}
          value={reference.version === LATEST ? '' : `${reference.version}`}
          onChange={text => edit({ version: text === '' ? LATEST : Number(text) })}
        />
        <div>
          <Button onClick={() => onChange(of.toSpliced(index, 1))}>{t.removeReference}</Button>
        </div>
      </div>
    );
  });
}

function CheckResult({ of }: { of: RegisterSchemaResponse }) {
  const t = useTexts({ en, es });
  if (of.version !== null) return <Note tone="info" title={t.exists(of.version)} />;
  const text = (lines: string[]) => (
    <p className="verbatim" lang="en">
      <Text of={lines.join('\n')} keep={'\n'} />
    </p>
  );
  return (
    <>
      {of.reasons.length > 0 ? (
        <Note tone="bad" title={t.rejected}>
          {text(of.reasons)}
        </Note>
      ) : (
        <Note tone="ok" title={of.against === null ? t.first : t.compatible(of.compatibility)} />
      )}
      {of.warnings.length > 0 && (
        <Note tone="warn" title={t.warnings}>
          {text(of.warnings)}
        </Note>
      )}
      {of.against !== null && (
        <>
          <h3>{t.differences(of.against)}</h3>
          <SchemaDiff lines={of.lines} />
        </>
      )}
    </>
  );
}
