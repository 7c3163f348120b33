import './controls.css';
import { type InputHTMLAttributes, type ReactNode, useId } from 'react';
import { markedText } from '../records/visible.ts';

interface Control<T> {
  label: string;
  value: T;
  onChange: (value: T) => void;
}

/** A box that narrows a list while the user types. */
export function Filter({ label, value, onChange }: Control<string>) {
  return (
    <input
      type="search"
      className="input"
      aria-label={label}
      placeholder={label}
      value={value}
      onChange={event => onChange(event.target.value)}
    />
  );
}

export function Check({ label, value, onChange, isDisabled }: Control<boolean> & { isDisabled?: boolean }) {
  return (
    <label className="check">
      <input
        type="checkbox"
        checked={value}
        disabled={isDisabled}
        onChange={event => onChange(event.target.checked)}
      />
      {label}
    </label>
  );
}

interface SelectProps extends Control<string> {
  /** Values with their words. A list keeps its order also where values are numbers. */
  options: Record<string, string> | [string, string][];
  /** In a form: the label is seen. */
  isField?: boolean;
}

export function Select({ label, value, onChange, options, isField }: SelectProps) {
  const select = (
    <select
      className="input"
      aria-label={label}
      value={value}
      onChange={event => onChange(event.target.value)}
    >
      {(Array.isArray(options) ? options : Object.entries(options)).map(([value, words]) => (
        <option key={value} value={value}>
          {markedText(words)}
        </option>
      ))}
    </select>
  );
  return isField ? (
    // biome-ignore lint/a11y/noLabelWithoutControl: the select is in it
    <label className="field">
      {label}
      {select}
    </label>
  ) : (
    select
  );
}

interface InputProps extends Control<string>, Omit<InputHTMLAttributes<HTMLElement>, 'value' | 'onChange'> {
  hint?: ReactNode;
  /** Takes several lines. */
  rows?: number;
}

/** A field of a form, with its label above and a hint below. */
export function Input({ label, hint, onChange, ...rest }: InputProps) {
  const id = useId();
  const Tag = rest.rows ? 'textarea' : 'input';
  return (
    <div>
      {/* biome-ignore lint/a11y/noLabelWithoutControl: Tag is the control */}
      <label className="field">
        {label}
        <Tag
          className="input"
          autoComplete="off"
          autoCapitalize="none"
          spellCheck={false}
          aria-describedby={hint ? id : undefined}
          onChange={event => onChange(event.target.value)}
          {...rest}
        />
      </label>
      {hint && (
        <p id={id} className="field-hint">
          {hint}
        </p>
      )}
    </div>
  );
}

interface ButtonProps {
  onClick: () => void;
  look?: 'primary' | 'danger' | 'plain';
  /** For screen readers, where the words alone do not say what the button acts on. */
  label?: string;
  isPressed?: boolean;
  children: ReactNode;
}

export function Button({ onClick, look, label, isPressed, children }: ButtonProps) {
  return (
    <button
      type="button"
      className={`button ${look ?? ''}`}
      aria-label={label}
      aria-pressed={isPressed}
      onClick={onClick}
    >
      {children}
    </button>
  );
}
