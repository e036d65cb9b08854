/** The data of the first release needs every migration, and that of the last release has every kind of record. */
import { oldestAndLatest, released } from "./recorded/versions.ts";
import { testStoredData } from "./stored-data.ts";

testStoredData(oldestAndLatest(released));
