import { useCallback } from 'react';
import { navigate, usePathname, useSearch } from 'wouter/use-browser-location';

/**
 * A setting of the page that lives in its address, so that links show what the sender saw:
 * `const [text, setText] = useUrlState('text')`. Empty and default values are left out of the address.
 */
export function useUrlState(name: string, initial = ''): [string, (value: string) => void] {
  const value = new URLSearchParams(useSearch()).get(name) ?? initial;
  const set = useCallback(
    (next: string) => {
      const search = new URLSearchParams(location.search);
      if (next === initial) search.delete(name);
      else search.set(name, next);
      replaceSearch(search);
    },
    [name, initial],
  );
  return [value, set];
}

/** Like `useUrlState`, for a parameter that is repeated. Duplicates are dropped. */
export function useUrlList(name: string): [string[], (values: string[]) => void] {
  const values = [...new Set(new URLSearchParams(useSearch()).getAll(name))];
  const set = (next: string[]) => {
    const search = new URLSearchParams(location.search);
    search.delete(name);
    for (const value of new Set(next)) search.append(name, value);
    replaceSearch(search);
  };
  return [values, set];
}

/** Typing in a filter is no step to go back to. */
function replaceSearch(search: URLSearchParams): void {
  const text = search.toString();
  navigate(`${location.pathname}${text && `?${text}`}`, { replace: true });
}

export const topicHref = (name: string, tab = '') => `/topics/${encodeURIComponent(name)}${tab && `/${tab}`}`;

/** A group may be named `..`, which no path can hold. */
export const groupHref = (name: string) => `/groups?name=${encodeURIComponent(name)}`;

export const subjectHref = (name: string) => `/schemas?name=${encodeURIComponent(name)}`;

/**
 * A name in the address, exactly as it was put there with `encodeURIComponent`: in `/groups/a%2Fb` part 1 is `a/b`.
 * The router's own parameters are decoded twice, which changes names with a `%`.
 */
export function usePathPart(index: number): string {
  return pathPart(usePathname(), index);
}

export function pathPart(pathname: string, index: number): string {
  const text = pathname.split('/')[index + 1] ?? '';
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
