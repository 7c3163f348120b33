import { useState } from 'react';
import { useLocation } from 'wouter';
import { part, send } from '../../api/client.ts';
import { Select } from '../../components/controls.tsx';
import { Dialog } from '../../components/Dialog.tsx';
import { Text } from '../../components/Text.tsx';
import { useToast } from '../../components/Toast.tsx';
import { useTexts } from '../../lib/language.tsx';
import { subjectHref } from '../../lib/url.ts';
import en from '../../messages/en/schemas.ts';
import es from '../../messages/es/schemas.ts';

interface CompatibilityProps {
  /** The subject. Without it, the default level is set. */
  name?: string;
  level: string;
  onClose: () => void;
}

export function SetCompatibility({ name, level, onClose }: CompatibilityProps) {
  const t = useTexts({ en, es });
  const toast = useToast();
  const [chosen, setChosen] = useState(level);
  const save = async () => {
    const query = name === undefined ? '' : `?name=${part(name)}`;
    await send('PUT', `/subject/compatibility${query}`, { compatibility: chosen });
    toast(`${t.compatibility}: ${chosen}`);
  };
  return (
    <Dialog
      title={name === undefined ? t.defaultCompatibility : t.setCompatibility}
      action={t.save}
      onAction={save}
      onClose={onClose}
      isReady={chosen !== level}
      changes={[
        { what: name === undefined ? t.withoutLevel : <Text of={name} />, before: level, after: chosen },
      ]}
    >
      <Select
        isField
        label={t.compatibility}
        value={chosen}
        options={Object.keys(t.levels).map((key): [string, string] => [key, key])}
        onChange={setChosen}
      />
      <p>{t.levels[chosen]}</p>
    </Dialog>
  );
}

interface DeleteProps {
  name: string;
  versions: number[];
  /** The version to delete. Without it, the subject is deleted. */
  version?: number;
  onClose: () => void;
}

export function DeleteVersions({ name, versions, version, onClose }: DeleteProps) {
  const t = useTexts({ en, es });
  const toast = useToast();
  const [, go] = useLocation();
  const isWhole = version === undefined;
  const remaining = isWhole ? [] : versions.filter(number => number !== version);
  const title = isWhole ? t.deleteSubject : t.deleteVersion(version);
  const remove = async () => {
    await send('DELETE', `/subject?name=${part(name)}${isWhole ? '' : `&version=${version}`}`);
    toast(isWhole ? t.subjectDeleted : t.versionDeleted(version));
    go(remaining.length > 0 ? subjectHref(name) : '/schemas');
  };
  return (
    <Dialog
      title={title}
      action={title}
      onAction={remove}
      onClose={onClose}
      isDangerous
      confirmName={remaining.length > 0 ? undefined : name}
      changes={[
        { what: t.versions, before: versions.join(', '), after: remaining.join(', ') || t.noVersions },
      ]}
    >
      <p>{t.deleteHint}</p>
    </Dialog>
  );
}
