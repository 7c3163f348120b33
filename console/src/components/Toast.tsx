import './Toast.css';
import { createContext, type ReactNode, useCallback, useContext, useRef, useState } from 'react';
import { type Tone, ToneIcon } from './Badge.tsx';
import { marked } from './Text.tsx';

interface Item {
  id: number;
  tone: Tone;
  text: ReactNode;
}

const ToastContext = createContext<(text: ReactNode, tone?: Tone) => void>(() => {});
const SHOWN_MS = 6000;

export function ToastProvider({ children }: { children: ReactNode }) {
  const [items, setItems] = useState<Item[]>([]);
  const count = useRef(0);
  const show = useCallback((text: ReactNode, tone: Tone = 'ok') => {
    const id = ++count.current;
    setItems(items => [...items.slice(-3), { id, tone, text }]);
    setTimeout(() => setItems(items => items.filter(it => it.id !== id)), SHOWN_MS);
  }, []);
  return (
    <ToastContext value={show}>
      {children}
      <div className="toasts" role="status" aria-live="polite">
        {items.map(({ id, tone, text }) => (
          <div key={id} className={`toast ${tone}`}>
            <ToneIcon tone={tone} />
            <span>{marked(text)}</span>
          </div>
        ))}
      </div>
    </ToastContext>
  );
}

/** Tells in a few words that something was done: `const toast = useToast(); toast('Topic created')`. */
export const useToast = () => useContext(ToastContext);
