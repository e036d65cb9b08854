/** For an object that gets its optional fields by assignment. In a hot path, spreading them is several times slower. */
export type Mutable<T> = { -readonly [Field in keyof T]: T[Field] };
