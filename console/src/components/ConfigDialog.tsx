import { useState } from 'react';
import { send } from '../api/client.ts';
import type { Config, ConfigChanges } from '../api/types.ts';
import { useTexts } from '../lib/language.tsx';
import en from '../messages/en/configs.ts';
import es from '../messages/es/configs.ts';
import { RecordDeletions, useConfigPreview } from './ConfigPreview.tsx';
import { type ConfigText, ConfigValue } from './ConfigValue.tsx';
import { Check, Input, Select } from './controls.tsx';
import { Dialog } from './Dialog.tsx';
import { Note } from './notes.tsx';
import { useToast } from './Toast.tsx';

/** A level at which a config can be set: a topic, one broker, or all brokers. */
export interface ConfigScope {
  label: string;
  /** The route that changes configs at this level. */
  path: string;
  /** The value that applies at this level, whether it is set there or inherited. */
  current: ConfigText;
  /** The value that this level would inherit. Undefined if the config is not set at this level. */
  afterReset?: ConfigText;
  warning?: string;
}

/** By the end of a key, the unit of a number that has no shorter form. */
const BASE_UNITS: Record<string, string> = { ms: 'ms', bytes: 'B' };

interface Props {
  config: Config;
  scopes: ConfigScope[];
  onClose: () => void;
}

/** Sets a config or resets it. The broker converts units and validates the value. */
export function ConfigDialog({ config, scopes, onClose }: Props) {
  const t = useTexts({ en, es });
  const toast = useToast();
  const [path, setPath] = useState(scopes[0]?.path);
  const [edit, setEdit] = useState<string | null>(null);
  const [wantsReset, setReset] = useState(false);
  const scope = scopes.find(it => it.path === path);
  const { name, isSensitive } = config;
  const reset = wantsReset ? scope?.afterReset : undefined;
  const typed = edit ?? editable(scope?.current ?? config);
  const changes: ConfigChanges = reset ? { unset: [name] } : { set: { [name]: typed } };
  const isEdited = reset !== undefined || edit !== null;
  const preview = useConfigPreview(path ?? '', changes, isEdited && !isSensitive);
  if (!scope) return null;

  const baseUnit = BASE_UNITS[name.split('.').at(-1) ?? ''];
  const withUnit = /^\d+$/.test(typed)
    ? (preview.data?.readableValues[name] ?? (baseUnit && typed + baseUnit))
    : undefined;
  const save = async () => {
    await send('PATCH', scope.path, changes);
    toast(t.saved(name));
  };
  return (
    <Dialog
      title={name}
      action={t.save}
      onAction={save}
      onClose={onClose}
      isReady={isEdited && !preview.isLoading}
      isDangerous={Boolean(preview.data?.deletions?.length)}
      changes={[
        {
          what: scope.label,
          before: <ConfigValue of={scope.current} isSensitive={isSensitive} />,
          after: (
            <ConfigValue
              of={reset ?? { value: typed, readableValue: withUnit ?? null }}
              isSensitive={isSensitive}
            />
          ),
        },
      ]}
    >
      <p className="small" lang="en">
        {config.documentation}
      </p>
      {scopes.length > 1 && (
        <Select
          isField
          label={t.scope}
          value={scope.path}
          onChange={setPath}
          options={scopes.map(it => [it.path, it.label])}
        />
      )}
      <Input
        label={t.value}
        hint={t.units}
        type={isSensitive ? 'password' : 'text'}
        disabled={reset !== undefined}
        value={reset ? editable(reset) : typed}
        onChange={setEdit}
      />
      {scope.afterReset && <Check label={t.reset} value={wantsReset} onChange={setReset} />}
      {scope.warning && <Note tone="warn" title={scope.warning} />}
      <RecordDeletions of={preview} />
    </Dialog>
  );
}

const editable = ({ value, readableValue }: ConfigText) => readableValue ?? value ?? '';
