/**
 * Format 7 of the store: lease renewals may be in the row `renewals` of `store_meta`. No table changes. The new number
 * locks out older code, which would miss these renewals and end living leases (SPEC E13).
 */
import type { Migration } from "../../../support/storage/formats.ts";

export const sharedRenewals: Migration = { to: 7, run: () => undefined };
