// The page follows the system's color scheme until the user chooses one.

import { Cell } from './cell.ts';

const storageKey = 'easegress-theme';
const systemIsDark = matchMedia('(prefers-color-scheme: dark)');

export const isDark = new Cell(false);

export function toggleTheme(): void {
  if (isDark.value !== systemIsDark.matches) localStorage.removeItem(storageKey);
  else localStorage.setItem(storageKey, isDark.value ? 'light' : 'dark');
  applyTheme();
}

function applyTheme(): void {
  const theme = localStorage.getItem(storageKey) ?? (systemIsDark.matches ? 'dark' : 'light');
  document.documentElement.dataset['theme'] = theme;
  isDark.set(theme === 'dark');
}

applyTheme();
systemIsDark.addEventListener('change', applyTheme);
