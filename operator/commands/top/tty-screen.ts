// The Screen of a real terminal. It uses the alternate screen, so that the user's scrollback stays as it was.

import { emitKeypressEvents, type Key } from 'node:readline';
import type { ReadStream, WriteStream } from 'node:tty';
import { styleText } from 'node:util';
import { onShutdown } from '#proxy/common/process/shutdown.ts';
import type { Screen } from './interactive.ts';

/** Alternate screen, no cursor, and no wrapping of lines with wide characters. */
const enter = '\u001B[?1049h\u001B[?25l\u001B[?7l';
const leave = '\u001B[?7h\u001B[?25h\u001B[?1049l';
const home = '\u001B[H';
const clearLine = '\u001B[2K';

/** Null unless both streams are a terminal that can move its cursor. */
export function ttyScreen(input: ReadStream, output: WriteStream, term: string | undefined): Screen | null {
  if (!input.isTTY || !output.isTTY || term === 'dumb') return null;
  return {
    open({ key, resized }) {
      const pressed = (_text: unknown, { name = '', ctrl = false }: Key): void => {
        if (!ctrl) key(name);
        else if (name === 'c' || name === 'd') key('q');
      };
      const shutdown = onShutdown(() => key('q'));
      shutdown.signal.addEventListener('abort', () => key('q'));
      emitKeypressEvents(input);
      input.setRawMode(true).on('keypress', pressed).resume();
      // Both streams fail once the terminal has been closed.
      for (const stream of [input, output]) stream.on('error', () => key('q'));
      output.on('resize', resized).write(enter);
      return {
        [Symbol.dispose]() {
          output.off('resize', resized).write(leave);
          input.setRawMode(false).off('keypress', pressed).pause();
          shutdown[Symbol.dispose]();
        },
      };
    },
    // A terminal without a size, as some containers have, reports zero.
    size: () => [output.columns || 80, output.rows || 24],
    draw(lines) {
      // The selection must be visible without colours, too.
      const styled = lines.map(({ text, style }) =>
        style === undefined ? text : styleText(style, text, { stream: output, validateStream: style !== 'inverse' }),
      );
      output.write(home + styled.map((text) => clearLine + text).join('\r\n'));
    },
  };
}
