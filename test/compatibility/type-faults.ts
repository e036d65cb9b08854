/** The ways in which a current type can break a program for a release. Each is a union of messages, or `never`. */

type Unless<From, To, Fault> = [From] extends [To] ? never : Fault;

/** These two also look into each alternative of a union. */
type Names<Type> = Type extends object ? keyof Type : never;
type Member<Type, Name> = Type extends object ? (Name extends keyof Type ? Type[Name] : never) : never;

type Arguments<Type> = Type extends (...args: infer Given) => unknown ? Given : never;
type Returned<Type> = Type extends (...args: never) => infer Result ? Result : never;

/** The current arguments that a function for the release looks at. */
type Seen<Old, New> = {
  [At in keyof Old]: [Old[At]] extends [undefined] ? Old[At] : At extends keyof New ? New[At] : Old[At];
};

/** The compiler accepts a method whose arguments fit in either direction, so they are compared apart. */
type CallFaults<Old, New> = [Arguments<Old>] extends [never]
  ? never
  : | Unless<Arguments<Old>, Arguments<New>, "called">
    | Unless<Seen<Arguments<Old>, Arguments<New>>, Arguments<Old>, "implemented">;

type ValueFaults<Old, New> = Unless<Old, New, "constructed"> | Unless<New, Old, "read"> | CallFaults<Old, New>;

/** A program gets the instances of a class from the library, but a test double may replace their members. */
export type MemberFaults<Old, New> = {
  [Name in Names<Old>]: Name extends Names<New>
    ? Name extends string
      ? `.${Name} cannot be ${ValueFaults<Member<Old, Name>, Member<New, Name>>}`
      : never
    : `.${Name extends string ? Name : "[symbol]"} cannot be found`;
}[Names<Old>];

/** A program reads an object member by member. */
export type TypeFaults<Old, New> = [Old] extends [object]
  ? [Arguments<Old>] extends [never]
    ? MemberFaults<Old, New> | Unless<Old, New, " cannot be constructed">
    : MemberFaults<Old, New> | ` cannot be ${ValueFaults<Old, New>}`
  : ` cannot be ${ValueFaults<Old, New>}`;

/** For an exported class, function or constant. The compiler cannot relate all generic functions as a whole. */
export type ExportFaults<Old, New> = Old extends new (...args: infer Given) => unknown
  ? MemberFaults<Omit<Old, "prototype">, New> | Unless<New, new (...args: Given) => unknown, " cannot be constructed">
  : Old extends (...args: never) => unknown
    ? Unless<[Arguments<Old>, Returned<New>], [Arguments<New>, Returned<Old>], " cannot be called">
    : Unless<New, Old, " cannot be read">;
