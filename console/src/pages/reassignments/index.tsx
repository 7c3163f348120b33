import './reassignments.css';
import { useState } from 'react';
import { Link } from 'wouter';
import { useApi } from '../../api/query.ts';
import type { ReassignmentListView, ReassignmentView } from '../../api/types.ts';
import { usePermissions } from '../../app/permissions.ts';
import { CopyProgress } from '../../components/CopyProgress.tsx';
import { Button } from '../../components/controls.tsx';
import { Answer, Empty } from '../../components/notes.tsx';
import { type Column, Table } from '../../components/Table.tsx';
import { Unknown } from '../../components/values.tsx';
import { useTexts } from '../../lib/language.tsx';
import { topicHref, useUrlState } from '../../lib/url.ts';
import en from '../../messages/en/reassignments.ts';
import es from '../../messages/es/reassignments.ts';
import { Cancel, nameOf, Reassign } from './dialogs.tsx';

/** Which partitions are being reassigned, and how far are they? `?topic=NAME` opens the dialog for a topic. */
export default function Reassignments() {
  const t = useTexts({ en, es });
  const mayWrite = usePermissions('CLUSTER').allowsChange('ALTER');
  const answer = useApi<ReassignmentListView>('/reassignments', { every: 2000 });
  const [topic, setTopic] = useUrlState('topic');
  const [isOpen, setOpen] = useState(false);
  const [cancelling, setCancelling] = useState<ReassignmentView | null>(null);
  const isTargetDown = ({ from, to }: ReassignmentView) =>
    answer.data?.unreachable.some(({ node }) => to.includes(node) && !from.includes(node));
  const columns: Column<ReassignmentView>[] = [
    {
      id: 'partition',
      header: t.partition,
      sortBy: nameOf,
      cell: row => (
        <Link href={topicHref(row.topic)} className="name">
          {nameOf(row)}
        </Link>
      ),
    },
    { id: 'from', header: t.from, isExtra: true, cell: row => row.from.join(', ') },
    { id: 'to', header: t.to, isExtra: true, cell: row => row.to.join(', ') },
    {
      id: 'progress',
      header: t.progress,
      width: '35%',
      sortBy: row => (row.totalBytes && row.copiedBytes !== null ? row.copiedBytes / row.totalBytes : null),
      cell: row =>
        isTargetDown(row) || row.copiedBytes === null || row.totalBytes === null ? (
          <Unknown />
        ) : (
          <CopyProgress label={nameOf(row)} copied={row.copiedBytes} total={row.totalBytes} />
        ),
    },
  ];
  const action: Column<ReassignmentView> = {
    id: 'action',
    header: t.action,
    cell: row => (
      <Button look="plain" label={t.cancelOf(nameOf(row))} onClick={() => setCancelling(row)}>
        {t.cancel}
      </Button>
    ),
  };
  const close = () => {
    setOpen(false);
    setTopic('');
  };
  return (
    <div className="page">
      <div className="page-head">
        <h1>{t.title}</h1>
        {mayWrite && (
          <div className="actions">
            <Button look="primary" onClick={() => setOpen(true)}>
              {t.reassign}
            </Button>
          </div>
        )}
      </div>
      <Answer of={answer}>
        {({ reassignments }) => (
          <Table
            label={t.inProgress}
            rows={reassignments}
            columns={mayWrite ? [...columns, action] : columns}
            rowKey={nameOf}
            empty={
              <Empty title={t.none}>
                <p>{t.noneHint}</p>
                <code>kcli partition rebalance</code>
              </Empty>
            }
          />
        )}
      </Answer>
      {mayWrite && (isOpen || topic !== '') && <Reassign topic={topic} onTopic={setTopic} onClose={close} />}
      {cancelling && (
        <Cancel
          reassignment={cancelling}
          ofTopic={answer.data?.reassignments.filter(row => row.topic === cancelling.topic) ?? []}
          onClose={() => setCancelling(null)}
        />
      )}
    </div>
  );
}
