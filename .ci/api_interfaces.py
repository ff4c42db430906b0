"""Compares the interfaces that the compiler prints for two versions of the public modules.

The API digester misses `@Sendable`, isolation and error types, which an interface spells out. Each released declaration
must therefore still stand in today's interface. It may only have gained parameters with defaults or
`@discardableResult`, and may ask less of a closure that it takes.
"""
import re
from collections.abc import Iterator
from typing import NamedTuple

#: What the compiler prints although no caller depends on it.
NOISE = re.compile(r"@(?:available\(\*, deprecated.*?\"\)|available\(\*, deprecated\)|_semantics\(.*?\)|inline\(\w+\)|"
                   r"inlinable|frozen|_disfavoredOverload|_has\w+|_originallyDefinedIn\(.*?\)) ?|\b(?:final|convenience) ")
HIDDEN = re.compile(r"^(?:[@\w()]+ )*?(?:private|fileprivate|internal|package) |__derived|__Async|@usableFromInline")
TYPE = re.compile(r"\b(struct|class|enum|actor|protocol|extension) ([\w.]+)")
MEMBER = re.compile(r"\b(?:(?:func|var|let|case|typealias|associatedtype) ([^\s(<:]+|[<>=]+)|(init|subscript)\b)")
ACCESSOR = re.compile(r"^(?:(?:non)?mutating |nonisolated\(nonsending\) |@\w+ )*(?:get|set)\b")
#: These attributes stand on lines of their own, and belong to the next declaration.
ATTRIBUTE = re.compile(r"^@(?:available\(.*\)|discardableResult)$")
DISCARDABLE = "@discardableResult "

#: What a function asks of a closure that it takes. The same words deeper in a type are promises to the caller.
DEMANDS = re.compile(r"^(\w+: \(?(?:nonisolated\(nonsending\) )?)(?:@escaping )?(?:@Sendable )?")


class Declaration(NamedTuple):
    #: The enclosing types and the name, as in `DistributedLock.withLock`.
    name: str
    #: The text around the parameters, with the conditions of its extension.
    frame: str
    #: Each has a label and a type, and ends with ` =` if it has a default.
    parameters: tuple[str, ...] = ()

    def __str__(self) -> str:
        return f"{self.name}: " + self.frame.replace("(…)", f"({', '.join(self.parameters)})")

    def serves(self, released: "Declaration") -> bool:
        """Whether every call of the released declaration is also a call of this one."""
        wanted = list(released.parameters)
        for parameter in self.parameters:
            if wanted and {wanted[0], DEMANDS.sub(r"\1", wanted[0])} & {parameter, parameter.removesuffix(" =")}:
                wanted.pop(0)
            elif not parameter.endswith(" ="):
                return False
        frames = (self.frame, self.frame.replace(DISCARDABLE, ""))
        return not wanted and self.name == released.name and released.frame in frames


def split_parameters(text: str) -> tuple[list[str], str]:
    """Takes the text after an opening parenthesis, and returns the parameters and the text after the closing one."""
    parameters, depth, start = [], 0, 0
    for token in re.finditer(r'"(?:\\.|[^"\\])*"|->| [<>]+ |[][(){}<>,]', text):
        depth += (token[0] in "([{<") - (token[0] in ")]}>")
        if depth < 0 or depth == 0 and token[0] == ",":
            parameter, default, _ = text[start:token.start()].strip().partition(" = ")
            if parameter:
                parameters.append(re.sub(r"^(\w+) \w+:", r"\1:", parameter) + default.rstrip())
            start = token.end()
        if depth < 0:
            return parameters, text[start:]
    raise SystemExit(f"api: cannot read the parameters in ({text}")


def declarations(interface: str) -> Iterator[Declaration]:
    #: For each level of indentation, the name and the conditions of what is open there. None hides what it contains.
    scopes: list[tuple[str, str] | None] = [("", "")]
    attributes = ""
    for line in interface.splitlines():
        text, depth = NOISE.sub("", line.strip()), (len(line) - len(line.lstrip())) // 2
        if not text or text.startswith(("#", "//", "}")) or depth >= len(scopes):
            continue
        if ATTRIBUTE.match(text):
            attributes += f"{text} "
            continue
        marks, attributes = attributes, ""
        del scopes[depth + 1:]
        scope, kind, member = scopes[depth], TYPE.search(text), MEMBER.search(text)
        text = text.partition(" {")[0] if not member or "(" not in text else text.removesuffix(" {")
        if scope is None or HIDDEN.search(text):
            scopes.append(None)
        elif text.startswith("@_exported "):
            yield Declaration(text.split()[-1], text)
        elif ACCESSOR.match(text):
            # The digester reports a missing accessor.
            if text not in ("get", "set"):
                yield Declaration(scope[0], text)
        elif kind and not (member and member.start() < kind.end()):
            name = kind[2].partition(".")[2] if kind[1] == "extension" else f"{scope[0]}.{kind[2]}".lstrip(".")
            head, where, conditions = text.partition(" where ")
            head, _, conformances = head.partition(" : ")
            scopes.append((name, f" [{marks}{where.lstrip()}{conditions}]" if (marks or where) and kind[1] == "extension" else ""))
            if kind[1] != "extension":
                yield Declaration(name, marks + head + where + conditions)
            for conformance in conformances.split(", ") if conformances else []:
                yield Declaration(name, f"is {conformance.removeprefix('@unchecked ')}{scopes[-1] and scopes[-1][1]}")
        elif member:
            name = f"{scope[0]}.{member[1] or member[2]}".lstrip(".")
            opening = re.compile(r"\??\s?(?:<.*?>)?\(").match(text, member.end())
            parameters, rest = split_parameters(text[opening.end():]) if opening else ([], "")
            frame = text[:opening.end()] + "…)" + rest if opening else text
            frame = frame.partition(" {")[0] if "typealias" in frame else re.split(r" \{| = ", frame)[0]
            yield Declaration(name, marks + frame + scope[1], tuple(parameters))
            # Only a property or a subscript has accessors. Everything else that is indented is a body.
            scopes.append((name, "") if member[0].startswith(("var", "subscript")) and "@inlinable" not in line else None)


def differences(released: str, current: str, is_latest: bool) -> list[str]:
    """Returns what is gone. Beside the latest release, it adds new overloads, which can make an old call ambiguous."""
    old, new = list(declarations(released)), list(declarations(current))
    found = [f"{each} is gone" for each in old if not any(other.serves(each) for other in new if other.name == each.name)]
    called = {each.name for each in old if "(…)" in each.frame} if is_latest else set()
    return found + [f"{each} is a new overload" for each in new if each.name in called and each not in old
                    and each._replace(frame=each.frame.replace(DISCARDABLE, "")) not in old]
