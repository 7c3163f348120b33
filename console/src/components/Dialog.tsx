import './Dialog.css';
import { useQueryClient } from '@tanstack/react-query';
import { type FormEvent, type ReactNode, useEffect, useId, useRef, useState } from 'react';
import { type ApiError, asApiError } from '../api/client.ts';
import { useTexts } from '../lib/language.tsx';
import en from '../messages/en/shared.ts';
import es from '../messages/es/shared.ts';
import { ErrorNote } from './notes.tsx';
import { marked } from './Text.tsx';

/** One thing that will be different. */
export interface Change {
  what: ReactNode;
  before?: ReactNode;
  after: ReactNode;
}

interface Props {
  title: string;
  onClose: () => void;
  children?: ReactNode;
  /** What will change; shown as a table before it happens. */
  changes?: Change[];
  /** The button's words: the act itself, as "Delete topic". Without it the dialog only shows something. */
  action?: string;
  /** Does it. The dialog closes when it succeeds and shows the error when it does not. */
  onAction?: () => Promise<unknown>;
  isDangerous?: boolean;
  isWide?: boolean;
  /** Has to be typed first, for what cannot be undone. */
  confirmName?: string;
  /** false: something in the form is missing. */
  isReady?: boolean;
}

/** A dialog that shows what will change before it does. Mount it to open it. */
export function Dialog(props: Props) {
  const {
    title,
    onClose,
    children,
    changes,
    action,
    onAction,
    isDangerous,
    confirmName,
    isReady = true,
  } = props;
  const t = useTexts({ en, es });
  const queries = useQueryClient();
  const id = useId();
  const dialog = useRef<HTMLDialogElement>(null);
  const [typed, setTyped] = useState('');
  const [isBusy, setBusy] = useState(false);
  const [error, setError] = useState<ApiError | null>(null);

  useEffect(() => {
    dialog.current?.showModal();
  }, []);

  const submit = async (event: FormEvent) => {
    event.preventDefault();
    if (!onAction || isBusy) return;
    setBusy(true);
    setError(null);
    try {
      await onAction();
      // Closing gives the focus back to the button that opened the dialog.
      dialog.current?.close();
      void queries.invalidateQueries({ predicate: query => query.queryKey[0] !== 'preview' });
    } catch (why) {
      setError(asApiError(why));
      setBusy(false);
    }
  };

  return (
    <dialog
      ref={dialog}
      className={props.isWide ? 'dialog wide' : 'dialog'}
      aria-labelledby={id}
      onClose={onClose}
    >
      <form onSubmit={submit}>
        <h2 id={id} className="verbatim">
          {marked(title)}
        </h2>
        {children}
        {changes && changes.length > 0 && <Changes of={changes} />}
        {confirmName !== undefined && (
          <label className="field verbatim">
            {marked(t.typeToConfirm(confirmName))}
            <input
              className="input"
              value={typed}
              autoComplete="off"
              onChange={event => setTyped(event.target.value)}
            />
          </label>
        )}
        {error && <ErrorNote error={error} />}
        <div className="dialog-actions">
          <button type="button" className="button" onClick={() => dialog.current?.close()}>
            {action ? t.cancel : t.close}
          </button>
          {action && (
            <button
              type="submit"
              className={`button ${isDangerous ? 'danger' : 'primary'}`}
              disabled={isBusy || !isReady || (confirmName !== undefined && typed !== confirmName)}
            >
              {action}
            </button>
          )}
        </div>
      </form>
    </dialog>
  );
}

/** Before and after, row by row. */
export function Changes({ of }: { of: Change[] }) {
  const t = useTexts({ en, es });
  const hasBefore = of.some(it => it.before !== undefined);
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: without it the keyboard could not scroll
    <div className="changes" tabIndex={0}>
      <table>
        <thead>
          <tr>
            <td />
            {hasBefore && <th scope="col">{t.before}</th>}
            <th scope="col">{t.after}</th>
          </tr>
        </thead>
        <tbody>
          {of.map((change, index) => (
            // biome-ignore lint/suspicious/noArrayIndexKey: the rows have no other name and never move
            <tr key={index}>
              <th scope="row">{marked(change.what)}</th>
              {hasBefore && <td>{marked(change.before)}</td>}
              <td className="after">{marked(change.after)}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
