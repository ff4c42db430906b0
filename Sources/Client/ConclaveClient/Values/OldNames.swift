/// The former name of ``WriteOperation``. It is deprecated because it clashes with Foundation's `Operation`.
@available(*, deprecated, renamed: "WriteOperation")
public typealias Operation = WriteOperation
