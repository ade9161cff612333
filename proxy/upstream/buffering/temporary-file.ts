// A file without a name, so that the kernel frees it when it is closed, also after a crash of the process. Node closes
// the files of a data thread that has crashed. The file is opened by its first write.

import { randomUUID } from 'node:crypto';
import { close, constants, open, read, unlink, writev } from 'node:fs';
import { join } from 'node:path';

type Done = (error: Error | null) => void;

/**
 * The flags for an unnamed file. Node does not export Linux's O_TMPFILE, which consists of this bit and O_DIRECTORY.
 * Only O_DIRECTORY differs between amd64 and arm64.
 */
const unnamed = 0o20_000_000 | constants.O_DIRECTORY | constants.O_RDWR | constants.O_EXCL;
const ownerOnly = 0o600;

export class TemporaryFile {
  /** Bytes that have been written completely. */
  size = 0;
  private readonly folder: string;
  private readonly onClosed: () => void;
  private descriptor = -1;
  /**
   * The reference count: the creator, the readers and the operations in progress. If the descriptor were closed
   * earlier, an operation could reach another file that has reused its number.
   */
  private users = 1;

  constructor(folder: string, onClosed: () => void) {
    this.folder = folder;
    this.onClosed = onClosed;
  }

  retain(): void {
    this.users++;
  }

  /** The last user closes the file. */
  release(): void {
    if (--this.users > 0) return;
    if (this.descriptor === -1) this.onClosed();
    else close(this.descriptor, this.onClosed);
  }

  /** Only one call may be in progress. After a failure, the file still has its former size and content. */
  append(chunks: readonly Buffer[], bytes: number, done: Done): void {
    const finish = this.whileInUse(done);
    const write = (): void =>
      writev(this.descriptor, chunks, this.size, (error, written) => {
        if (error !== null) return finish(error);
        if (written < bytes) return finish(Object.assign(new Error('the disk is full'), { code: 'ENOSPC' }));
        this.size += bytes;
        finish(null);
      });
    if (this.descriptor !== -1) return write();
    this.open((error) => (error === null ? write() : finish(error)));
  }

  /** Fills all of `target`. */
  read(target: Buffer, position: number, done: Done): void {
    const finish = this.whileInUse(done);
    read(this.descriptor, target, 0, target.length, position, (error, bytes) =>
      finish(error ?? (bytes < target.length ? new Error('the file has become shorter') : null)),
    );
  }

  private whileInUse(done: Done): Done {
    this.retain();
    return (error) => {
      this.release();
      done(error);
    };
  }

  private open(done: Done): void {
    if (process.platform !== 'linux') return this.openAndUnlink(done);
    open(this.folder, unnamed, ownerOnly, (error, descriptor) => {
      // Not every file system has unnamed files.
      if (error !== null) return this.openAndUnlink(done);
      this.descriptor = descriptor;
      done(null);
    });
  }

  private openAndUnlink(done: Done): void {
    const path = join(this.folder, `easegress-body-${randomUUID()}`);
    open(path, 'wx+', ownerOnly, (error, descriptor) => {
      if (error !== null) return done(error);
      this.descriptor = descriptor;
      unlink(path, done);
    });
  }
}
