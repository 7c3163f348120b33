import { useId, useState } from 'react';
import { Button, Select } from '../../components/controls.tsx';
import { useTexts } from '../../lib/language.tsx';
import en from '../../messages/en/records.ts';
import es from '../../messages/es/records.ts';
import {
  applyEdit,
  type FieldDraft,
  type HeaderDraft,
  isUnchanged,
  withLineFeeds,
} from '../../records/draft.ts';
import { bytesOfHex } from '../../records/hex.ts';
import { findFault } from '../../records/json/fault.ts';

export const isValid = ({ format, text }: FieldDraft) => format !== 'hex' || bytesOfHex(text) !== null;

interface DraftProps {
  label: string;
  draft: FieldDraft;
  /** The field when the dialog was opened. */
  initial: FieldDraft;
  onChange: (draft: FieldDraft) => void;
}

interface KeyOrValueProps extends Omit<DraftProps, 'label'> {
  side: 'key' | 'value';
  schemas: [string, string][];
  isResent: boolean;
}

/** Text that begins like JSON and is malformed is pointed out, and may still be sent without a schema. */
export function KeyOrValue({ side, schemas, isResent, ...props }: KeyOrValueProps) {
  const t = useTexts({ en, es });
  const hintId = useId();
  const { draft, initial, onChange } = props;
  const isText = draft.format === 'text';
  const fault = isText && /^\s*[[{]/.test(draft.text) ? findFault(draft.text) : null;
  const notJson = fault && t.notJson(fault.line, fault.column, t.faults[fault.missing]);
  const isEdited = !isUnchanged(draft, initial);
  let hint = notJson && (draft.schema ? notJson : `${notJson} ${t.sendAsText}`);
  if (!isValid(draft)) hint = t.notHex;
  if (isText && draft.schema) hint ??= draft.schema === 'original' ? t.jsonForOriginal : t.jsonForSchema;
  return (
    <div className="draft-field">
      <div className="page-head small">
        <h3>{t[side]}</h3>
        {isResent && <span className={isEdited ? 'tag' : 'soft'}>{isEdited ? t.edited : t.unchanged}</span>}
        <div className="actions">
          {schemas.length > 0 && (isText || draft.format === 'null') && (
            <Select
              label={t.schemaOf[side]}
              value={draft.schema ?? ''}
              onChange={schema => onChange({ ...draft, schema: schema as Required<FieldDraft>['schema'] })}
              options={[['', t.noSchema], ...schemas]}
            />
          )}
          <FormatSelect {...props} label={t.formatOf[side]} isValue={side === 'value'} />
        </div>
      </div>
      <DraftInput
        {...props}
        label={t[side]}
        rows={side === 'value' ? 7 : 1}
        hintId={hint ? hintId : undefined}
      />
      {hint && (
        <p id={hintId} className="field-hint">
          {hint}
        </p>
      )}
    </div>
  );
}

interface HeadersProps {
  draft: HeaderDraft[];
  initial: HeaderDraft[];
  onChange: (draft: HeaderDraft[]) => void;
}

const NEW_HEADER: FieldDraft = { format: 'text', text: '' };

export function HeaderFields({ draft, initial, onChange }: HeadersProps) {
  const t = useTexts({ en, es });
  const id = Math.max(initial.length, ...draft.map(header => header.id + 1));
  return (
    <div className="draft-field">
      <div className="page-head small">
        <h3>{t.headers}</h3>
        <div className="actions">
          <Button onClick={() => onChange([...draft, { id, name: '', value: NEW_HEADER }])}>
            {t.addHeader}
          </Button>
        </div>
      </div>
      {draft.map((header, index) => {
        const change = (part: Partial<HeaderDraft>) => onChange(draft.with(index, { ...header, ...part }));
        const value = {
          draft: header.value,
          initial: initial[header.id]?.value ?? NEW_HEADER,
          onChange: (value: FieldDraft) => change({ value }),
        };
        return (
          <fieldset key={header.id} className="draft-header" aria-label={`${t.header} ${index + 1}`}>
            <ExactInput
              label={t.headerName}
              placeholder={t.headerName}
              isRequired={header.id >= initial.length}
              text={header.name}
              onChange={name => change({ name })}
            />
            <DraftInput {...value} label={t.headerValue} />
            <FormatSelect {...value} label={t.format} />
            <Button look="plain" label={t.removeHeader} onClick={() => onChange(draft.toSpliced(index, 1))}>
              ×
            </Button>
            {!isValid(header.value) && <p className="field-hint">{t.notHex}</p>}
          </fieldset>
        );
      })}
    </div>
  );
}

function FormatSelect({ label, draft, initial, onChange, isValue }: DraftProps & { isValue?: boolean }) {
  const t = useTexts({ en, es });
  return (
    <Select
      label={label}
      value={draft.format}
      onChange={format => onChange({ ...draft, format: format as FieldDraft['format'] })}
      options={{
        ...(initial.format === 'unchanged' && { unchanged: t.original }),
        text: t.views.text,
        hex: 'Hex',
        base64: 'Base64',
        null: isValue ? t.tombstone : 'null',
      }}
    />
  );
}

/** Typing turns null into text. A field that was null becomes null again when its text is deleted. */
function DraftInput({ draft, initial, onChange, ...rest }: DraftProps & Pick<ExactProps, 'rows' | 'hintId'>) {
  const t = useTexts({ en, es });
  if (draft.format === 'unchanged') return <p className="soft small">{t.tooLargeToEdit}</p>;
  const isNull = draft.format === 'null';
  const type = (text: string) => {
    const format = isNull ? 'text' : draft.format;
    const isNullAgain = text === '' && format === 'text' && initial.format === 'null';
    onChange({ ...draft, text, format: isNullAgain ? 'null' : format });
  };
  return (
    <ExactInput
      {...rest}
      placeholder={isNull ? 'null' : t.empty}
      text={isNull ? '' : draft.text}
      onChange={type}
    />
  );
}

interface ExactProps {
  label: string;
  placeholder: string;
  text: string;
  onChange: (text: string) => void;
  rows?: number;
  hintId?: string | undefined;
  isRequired?: boolean;
}

/** An input would drop the line breaks of a text, and a textarea would change them to LF. This keeps them. */
function ExactInput({ label, placeholder, text, onChange, rows = 1, hintId, isRequired }: ExactProps) {
  const [lineCount] = useState(Math.max(rows, /[\r\n]/.test(text) ? 2 : 1));
  const Tag = lineCount > 1 ? 'textarea' : 'input';
  return (
    <Tag
      className="input"
      aria-label={label}
      aria-describedby={hintId}
      placeholder={placeholder}
      required={isRequired}
      rows={lineCount > 1 ? lineCount : undefined}
      autoComplete="off"
      autoCapitalize="none"
      spellCheck={false}
      value={withLineFeeds(text)}
      onChange={event => onChange(applyEdit(text, event.target.value))}
    />
  );
}
