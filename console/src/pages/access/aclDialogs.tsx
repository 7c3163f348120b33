import { useState } from 'react';
import { send } from '../../api/client.ts';
import { usePreview } from '../../api/query.ts';
import type {
  AclCreationRequest,
  AclCreationResponse,
  AclDeletionRequest,
  AclListView,
  AclResourceRequest,
  AclView,
} from '../../api/types.ts';
import { Check, Input, Select } from '../../components/controls.tsx';
import { Dialog } from '../../components/Dialog.tsx';
import { ErrorNote } from '../../components/notes.tsx';
import { useToast } from '../../components/Toast.tsx';
import { useTexts } from '../../lib/language.tsx';
import en from '../../messages/en/access.ts';
import es from '../../messages/es/access.ts';
import { AclSummary, kafkaName, resourceType, typeOptions } from './acl.tsx';
import { AclWarnings } from './notes.tsx';

interface CreateProps {
  list: AclListView;
  /** The initial value of the principal field. */
  principal: string;
  onClose: () => void;
}

export function CreateAcls({ list, onClose, ...initial }: CreateProps) {
  const t = useTexts({ en, es });
  const toast = useToast();
  const [principal, setPrincipal] = useState(initial.principal);
  const [preset, setPreset] = useState('producer');
  const [host, setHost] = useState('');
  const [isPrefixed, setPrefixed] = useState(false);
  const [names, setNames] = useState<Record<string, string>>({});
  const [type, setType] = useState('TOPIC');
  const [permission, setPermission] = useState('ALLOW');
  const [checked, setChecked] = useState<string[]>([]);

  const isCustom = preset === 'custom';
  const isCluster = isCustom && type === 'CLUSTER';
  const operations = [...(resourceType(list, type)?.operations ?? []), 'ALL'];
  const ofPreset = list.resourceTypes
    .map(({ name, producer, consumer }) => ({
      resourceType: name,
      resourceName: names[name] ?? '',
      operations: preset === 'producer' ? producer : consumer,
    }))
    // Only a transactional producer has a transactional ID.
    .filter(
      it => it.operations.length > 0 && (it.resourceType !== 'TRANSACTIONAL_ID' || it.resourceName !== ''),
    );
  const custom = {
    resourceType: type,
    resourceName: isCluster ? null : (names[type] ?? ''),
    operations: operations.filter(operation => checked.includes(operation)),
  };
  const resources: AclResourceRequest[] = isCustom ? [custom] : ofPreset;
  const isComplete =
    principal !== '' && resources.every(it => it.resourceName !== '' && it.operations.length > 0);
  const body: AclCreationRequest = {
    principal,
    permission: isCustom ? permission : 'ALLOW',
    patternType: isPrefixed && !isCluster ? 'PREFIXED' : 'LITERAL',
    host: host.trim() || null,
    resources,
  };
  const preview = usePreview<AclCreationResponse>('/acls', isComplete ? body : null);
  const { created = [], existing = [], warnings = [] } = preview.data ?? {};
  const create = async () => {
    const response = await send<AclCreationResponse>('POST', '/acls', body);
    toast(t.aclsCreated(response.created.length));
  };

  const nameField = (of: string, label: string) => (
    <Input
      key={of}
      label={label}
      value={names[of] ?? ''}
      onChange={name => setNames({ ...names, [of]: name })}
    />
  );
  return (
    <Dialog
      title={t.createAcls}
      action={t.createAcls}
      onAction={create}
      onClose={onClose}
      isWide
      isReady={preview.isSuccess && created.length > 0}
      changes={[...created, ...existing].map(acl => ({
        what: <AclSummary of={acl} />,
        before: existing.includes(acl) ? t.permissions[acl.permission] : t.noAcl,
        after: t.permissions[acl.permission],
      }))}
    >
      <div className="fields">
        <Input label={t.principal} hint={t.principalHint} value={principal} onChange={setPrincipal} />
        <Select isField label={t.preset} value={preset} onChange={setPreset} options={t.presets} />
        <Input label={t.host} hint={t.hostHint} placeholder="*" value={host} onChange={setHost} />
      </div>
      {isCustom ? (
        <>
          <div className="fields">
            <Select
              isField
              label={t.permission}
              value={permission}
              onChange={setPermission}
              options={t.permissions}
            />
            <Select
              isField
              label={t.resourceType}
              value={type}
              onChange={setType}
              options={typeOptions(list)}
            />
            {!isCluster && nameField(type, t.resourceName)}
          </div>
          <div className="bar">
            {operations.map(operation => (
              <Check
                key={operation}
                label={kafkaName(operation)}
                value={checked.includes(operation)}
                onChange={is =>
                  setChecked(is ? [...checked, operation] : checked.filter(it => it !== operation))
                }
              />
            ))}
          </div>
        </>
      ) : (
        <div className="fields">
          {nameField('TOPIC', 'Topic')}
          {preset === 'producer'
            ? nameField('TRANSACTIONAL_ID', t.transactionalId)
            : nameField('GROUP', t.group)}
        </div>
      )}
      {!isCluster && <Check label={t.prefixed} value={isPrefixed} onChange={setPrefixed} />}
      <AclWarnings of={warnings} />
      {preview.error && <ErrorNote error={preview.error} />}
    </Dialog>
  );
}

export function DeleteAcls({ acls, onClose }: { acls: AclView[]; onClose: () => void }) {
  const t = useTexts({ en, es });
  const toast = useToast();
  const remove = async () => {
    await send('DELETE', '/acls', { acls } satisfies AclDeletionRequest);
    toast(t.aclsDeleted(acls.length));
  };
  return (
    <Dialog
      title={t.deleteAcls(acls.length)}
      action={t.deleteAcls(acls.length)}
      onAction={remove}
      onClose={onClose}
      isDangerous
      isWide
      changes={acls.map(acl => ({
        what: <AclSummary of={acl} />,
        before: t.permissions[acl.permission],
        after: t.noAcl,
      }))}
    >
      <p>{t.deleteAclsHint}</p>
    </Dialog>
  );
}
