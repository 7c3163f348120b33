import { useState } from 'react';
import { Link } from 'wouter';
import { part, send } from '../../api/client.ts';
import { useApi } from '../../api/query.ts';
import type { ScramPasswordRequest, ScramUserListView, ScramUserView } from '../../api/types.ts';
import { useSession } from '../../app/session.ts';
import { Button, Filter, Input, Select } from '../../components/controls.tsx';
import { Dialog } from '../../components/Dialog.tsx';
import { Answer, Empty, Note } from '../../components/notes.tsx';
import { type Column, Table } from '../../components/Table.tsx';
import { Text } from '../../components/Text.tsx';
import { useToast } from '../../components/Toast.tsx';
import { useTexts } from '../../lib/language.tsx';
import { useUrlState } from '../../lib/url.ts';
import en from '../../messages/en/access.ts';
import es from '../../messages/es/access.ts';
import { REFRESH_MS, useMayChange } from './notes.tsx';

const MECHANISMS = ['SCRAM-SHA-512', 'SCRAM-SHA-256'] as const;

const mechanismsOf = (user?: ScramUserView) =>
  user?.credentials.map(credential => credential.mechanism) ?? [];

export function Users() {
  const users = useApi<ScramUserListView>('/users', { every: REFRESH_MS });
  return <Answer of={users}>{list => <UserList list={list} />}</Answer>;
}

function UserList({ list }: { list: ScramUserListView }) {
  const t = useTexts({ en, es });
  const [text, setText] = useUrlState('text');
  const [edited, setEdited] = useState<{ user?: ScramUserView } | null>(null);
  const [deleted, setDeleted] = useState<ScramUserView | null>(null);
  const mayChange = useMayChange(list.mayAlter);
  const columns: Column<ScramUserView>[] = [
    {
      id: 'name',
      header: t.user,
      sortBy: user => user.name,
      cell: user => (
        <Link className="name" href={`/access?principal=${part(`User:${user.name}`)}`}>
          <Text of={user.name} />
        </Link>
      ),
    },
    { id: 'mechanisms', header: t.mechanism, isExtra: true, cell: user => mechanismsOf(user).join(', ') },
  ];
  const actions: Column<ScramUserView> = {
    id: 'actions',
    header: t.actions,
    isNumber: true,
    cell: user => (
      <>
        <Button look="plain" label={`${t.changePassword} ${user.name}`} onClick={() => setEdited({ user })}>
          {t.changePassword}
        </Button>
        <Button look="plain" label={`${t.delete} ${user.name}`} onClick={() => setDeleted(user)}>
          {t.delete}
        </Button>
      </>
    ),
  };
  return (
    <>
      <div className="page-head">
        <Filter label={t.searchUsers} value={text} onChange={setText} />
        <div className="actions">
          {mayChange && (
            <Button look="primary" onClick={() => setEdited({})}>
              {t.createUser}
            </Button>
          )}
        </div>
      </div>
      {list.enabledMechanisms.length === 0 && <Note tone="warn" title={t.notEnabled('SASL/SCRAM')} />}
      <Table
        label={t.tabs.users}
        rows={list.users.filter(user => user.name.toLowerCase().includes(text.toLowerCase()))}
        columns={mayChange ? [...columns, actions] : columns}
        rowKey={user => user.name}
        initialSort="name"
        empty={<Empty title={text ? t.noMatch : t.noUsers} />}
      />
      <p className="soft small">{t.usersHint}</p>
      {edited && (
        <SetPassword user={edited.user} enabled={list.enabledMechanisms} onClose={() => setEdited(null)} />
      )}
      {deleted && <DeleteUser user={deleted} onClose={() => setDeleted(null)} />}
    </>
  );
}

interface PasswordProps {
  /** Without a user, the dialog creates one. */
  user: ScramUserView | undefined;
  /** The mechanisms that the broker's listeners accept. */
  enabled: string[];
  onClose: () => void;
}

function SetPassword({ user, enabled, onClose }: PasswordProps) {
  const t = useTexts({ en, es });
  const toast = useToast();
  const isOwn = useSession()?.user === user?.name;
  const current = mechanismsOf(user);
  const [name, setName] = useState(user?.name ?? '');
  const [mechanism, setMechanism] = useState(
    enabled.find(it => current.includes(it)) ?? current[0] ?? enabled[0] ?? MECHANISMS[0],
  );
  const [password, setPassword] = useState('');
  const [repeated, setRepeated] = useState('');
  const save = async () => {
    const body: ScramPasswordRequest = { name, password, mechanism };
    await (user ? send('PUT', '/users/password', body) : send('POST', '/users', body));
    toast(user ? t.passwordChanged(name) : t.userCreated(name));
  };
  const title = user ? t.changePassword : t.createUser;
  return (
    <Dialog
      title={title}
      action={title}
      onAction={save}
      onClose={onClose}
      isReady={name !== '' && password !== '' && password === repeated}
      changes={MECHANISMS.filter(it => it === mechanism || current.includes(it)).map(it => ({
        what: it,
        before: current.includes(it) ? t.currentPassword : t.noPassword,
        after: it === mechanism ? t.newPassword : t.noPassword,
      }))}
    >
      <div className="fields">
        <Input label={t.user} readOnly={user !== undefined} value={name} onChange={setName} />
        <Select
          isField
          label={t.mechanism}
          value={mechanism}
          onChange={setMechanism}
          options={MECHANISMS.map(it => [it, it])}
        />
      </div>
      <div className="fields">
        <Input
          label={t.password}
          type="password"
          autoComplete="new-password"
          value={password}
          onChange={setPassword}
        />
        <Input
          label={t.repeatPassword}
          type="password"
          autoComplete="new-password"
          hint={repeated !== '' && repeated !== password && t.passwordsDiffer}
          value={repeated}
          onChange={setRepeated}
        />
      </div>
      {!enabled.includes(mechanism) && <Note tone="warn" title={t.notEnabled(mechanism)} />}
      {user && isOwn && <Note tone="warn" title={t.ownUser} />}
      <p className="soft small">{user ? t.changePasswordHint : t.createUserHint}</p>
    </Dialog>
  );
}

function DeleteUser({ user, onClose }: { user: ScramUserView; onClose: () => void }) {
  const t = useTexts({ en, es });
  const toast = useToast();
  const isOwn = useSession()?.user === user.name;
  const remove = async () => {
    await send('DELETE', `/users?name=${part(user.name)}`);
    toast(t.userDeleted(user.name));
  };
  return (
    <Dialog
      title={t.deleteUser}
      action={t.deleteUser}
      onAction={remove}
      onClose={onClose}
      isDangerous
      confirmName={user.name}
      changes={mechanismsOf(user).map(what => ({ what, before: t.currentPassword, after: t.noPassword }))}
    >
      <p>{t.deleteUserHint}</p>
      {isOwn && <Note tone="warn" title={t.ownUser} />}
    </Dialog>
  );
}
