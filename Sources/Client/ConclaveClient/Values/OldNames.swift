/// The old name, which Foundation has as well.
@available(*, deprecated, renamed: "WriteOperation")
public typealias Operation = WriteOperation
