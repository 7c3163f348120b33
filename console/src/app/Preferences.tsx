import { type Language, useLanguage, useTexts } from '../lib/language.tsx';
import { type Theme, useTheme } from '../lib/theme.ts';
import en from '../messages/en/shared.ts';
import es from '../messages/es/shared.ts';

/** Language and colours, kept in this browser. */
export function Preferences() {
  const t = useTexts({ en, es });
  const { language, choose } = useLanguage();
  const [theme, setTheme] = useTheme();
  return (
    <div className="preferences">
      <label>
        {t.language}
        <select
          className="input"
          aria-label={t.language}
          value={language}
          onChange={it => choose(it.target.value as Language)}
        >
          <option value="es" lang="es">
            Español
          </option>
          <option value="en" lang="en">
            English
          </option>
        </select>
      </label>
      <label>
        {t.theme}
        <select
          className="input"
          aria-label={t.theme}
          value={theme}
          onChange={it => setTheme(it.target.value as Theme)}
        >
          {Object.entries(t.themes).map(([value, word]) => (
            <option key={value} value={value}>
              {word}
            </option>
          ))}
        </select>
      </label>
    </div>
  );
}
