// The C library's module has a different name on each platform. Files that call it import this module instead.
#if canImport(Glibc)
@_exported public import Glibc
#elseif canImport(Musl)
@_exported public import Musl
#elseif canImport(Darwin)
@_exported public import Darwin
#else
#error("Conclave supports only Linux and macOS.")
#endif
