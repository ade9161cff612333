// Lists the tests that only passed on the retry that CI allows (vitest.config.ts). Each of them points to a race in the
// test or in the product.

import type { Reporter, TestCase } from 'vitest/node';

const lines: string[] = [];

export const secondTries: Reporter = {
  onTestCaseResult(test: TestCase): void {
    if (test.diagnostic()?.flaky !== true) return;
    const [first] = test.result().errors ?? [];
    lines.push(`${test.module.relativeModuleId} > ${test.fullName}: ${first?.message.split('\n')[0] ?? ''}`);
  },
  onTestRunEnd(): void {
    for (const line of lines) console.log(`passed at the second try only: ${line}`);
  },
};
