import Foundation
import Observation
import Recipes

/// Types of settings as people write them, with wrappers, renamed keys, inheritance and hand-written codings. The file
/// `Tests/Vectors/settings.txt` refers to them by name.
enum SettingTypes {
    typealias Setting = Codable & ConfigurationValue

    /// The default of each type.
    static var defaults: [any Setting] {
        [
            Plain(), Opts(), Enums(), OneEnum(), OneEnumRenamed(), OneLevelRenamed(), Tags(), Dicts(), Cols(), Found(),
            Found2(), WDirect(), WSingle(), WLenient(), WTwice(), WIndirect(), WSynth(), Keys(), Snake(), Snake2(),
            Flat(), Sup(), SupMode(), StrSame(), StrRenamed(), StrOpt(cap: 50), StrNested(), FixedNested(), AsDict(),
            Regions1(), Regions2(), DictWrap(), Flattened(), FlatTagged(), Extra(), Misc(), ByLevelRaw(), Cached(),
            TopEnum.on(rate: 1, burst: 2), Obs(), Secrets(), Probes(), Free(), DTO(), Envelope(), Dur(),
        ]
    }

    struct AnyKey: CodingKey {
        var stringValue: String; var intValue: Int? { nil }
        init(_ s: String) { stringValue = s }; init(stringValue: String) { self.stringValue = stringValue };
        init?(intValue: Int) { nil }
    }

    struct Pool: Codable { var size = 10; var idle = 30 }

    enum Level: String, Codable, CodingKeyRepresentable { case debug, info, warn }

    enum Mode: Codable { case off, fixed(rate: Int, burst: Int), pool(Pool), pair(Int, String) }

    enum Tagged: Codable {
        case disk(Pool), memory(limit: Int)
        enum K: String, CodingKey { case type, limit }
        init(from d: any Decoder) throws {
            let c = try d.container(keyedBy: K.self)
            self =
                try c.decode(String.self, forKey: .type) == "disk"
                ? .disk(Pool(from: d)) : .memory(limit: c.decode(Int.self, forKey: .limit))
        }
        func encode(to e: any Encoder) throws {
            var c = e.container(keyedBy: K.self)
            switch self {
            case .disk(let p): try c.encode("disk", forKey: .type); try p.encode(to: e)
            case .memory(let l): try c.encode("memory", forKey: .type); try c.encode(l, forKey: .limit)
            }
        }
    }

    struct Plain: Setting { var rate = 100; var name = "a"; var on = true; var ratio = 0.5; var pool = Pool() }

    struct Opts: Setting {
        var a: Int? = 5; var b: String?; var pool: Pool? = Pool(); var other: Pool?; var dd: Int?? = .some(.some(1))
    }

    struct Enums: Setting {
        var mode = Mode.fixed(rate: 1, burst: 2); var level = Level.info; var o: Mode? = .pool(Pool())
    }

    struct OneEnum: Setting { var mode = Mode.fixed(rate: 1, burst: 2) }

    struct OneEnumRenamed: Setting {
        var mode = Mode.fixed(rate: 1, burst: 2); enum CodingKeys: String, CodingKey { case mode = "limiter" }
    }

    struct OneLevelRenamed: Setting {
        var level = Level.warn; var file: String?; enum CodingKeys: String, CodingKey { case level = "log_lvl", file }
    }

    struct Tags: Setting { var store = Tagged.disk(Pool()); var n = 1 }

    struct Dicts: Setting {
        var a = ["x": 1, "y": 2]; var p = ["main": Pool()]; var i = [1: Pool()]; var l: [Level: Pool] = [.info: Pool()];
        var e: [String: Int] = [:]; var nn = ["a": ["b": 1]]; var op: [String: Pool?] = ["k": Pool()]
    }

    struct Cols: Setting {
        var s: Set<String> = ["a"]; var n = [[1, 2], [3]]; var p = [Pool()]; var r = 1...5; var h = 1..<3
    }

    struct Found: Setting {
        var d = Date(timeIntervalSinceReferenceDate: 100); var u = URL(string: "https://a.example/x")!;
        var m = Decimal(string: "19.99")!; var t = Duration.seconds(5)
        var id = UUID(uuidString: "11111111-2222-3333-4444-555555555555")!; var data = Data([1, 2]);
        var tz = TimeZone(identifier: "UTC")!; var big: Int128 = 1 << 100; var f: Float = 0.1
    }

    struct Found2: Setting {
        var at = DateComponents(hour: 3, minute: 30); var uc = URLComponents(string: "https://a.example:8443/x")!;
        var iv = DateInterval(start: Date(timeIntervalSinceReferenceDate: 0), duration: 5)
        var me = Measurement(value: 5, unit: UnitDuration.seconds); var lo = Locale(identifier: "en_US");
        var pt = CGSize(width: 1, height: 2)
    }

    @propertyWrapper struct Direct<T: Codable & Sendable>: Codable {
        var wrappedValue: T; init(wrappedValue: T) { self.wrappedValue = wrappedValue }
        init(from d: any Decoder) throws { wrappedValue = try T(from: d) };
        func encode(to e: any Encoder) throws { try wrappedValue.encode(to: e) }
    }

    @propertyWrapper struct Single<T: Codable & Sendable>: Codable {
        var wrappedValue: T; init(wrappedValue: T) { self.wrappedValue = wrappedValue }
        init(from d: any Decoder) throws { wrappedValue = try d.singleValueContainer().decode(T.self) };
        func encode(to e: any Encoder) throws { var c = e.singleValueContainer(); try c.encode(wrappedValue) }
    }

    @propertyWrapper struct Lenient<T: Codable & Sendable>: Codable {
        var wrappedValue: T?; init(wrappedValue: T?) { self.wrappedValue = wrappedValue }
        init(from d: any Decoder) throws { wrappedValue = try? T(from: d) };
        func encode(to e: any Encoder) throws { try wrappedValue?.encode(to: e) }
    }

    @propertyWrapper struct Synth<T: Codable & Sendable>: Codable { var wrappedValue: T }

    @propertyWrapper struct Twice<T: Codable & Sendable>: Codable {
        var inner: Direct<T>;
        var wrappedValue: T {
            get { inner.wrappedValue }
            set { inner.wrappedValue = newValue }
        }
        init(wrappedValue: T) { inner = .init(wrappedValue: wrappedValue) }
        init(from d: any Decoder) throws { inner = try .init(from: d) };
        func encode(to e: any Encoder) throws { try inner.encode(to: e) }
    }

    @propertyWrapper enum Indirect<T: Codable & Sendable>: Codable {
        indirect case v(T);
        var wrappedValue: T {
            get {
                switch self {
                case .v(let t): t
                }
            }
            set { self = .v(newValue) }
        }
        init(wrappedValue: T) { self = .v(wrappedValue) }
        init(from d: any Decoder) throws { self = try .v(T(from: d)) };
        func encode(to e: any Encoder) throws { try wrappedValue.encode(to: e) }
    }

    struct WDirect: Setting {
        @Direct var p = Pool(); @Direct var m = Mode.fixed(rate: 1, burst: 2); @Direct var d = ["x": 1];
        @Direct var t = Tagged.disk(Pool())
    }

    struct WSingle: Setting {
        @Single var p = Pool(); @Single var m = Mode.fixed(rate: 1, burst: 2); @Single var d = ["x": 1];
        @Single var t = Tagged.disk(Pool())
    }

    struct WLenient: Setting {
        @Lenient var p: Pool? = Pool(); @Lenient var m: Mode? = .fixed(rate: 1, burst: 2);
        @Lenient var d: [String: Int]? = ["x": 1]
    }

    struct WTwice: Setting {
        @Twice var p = Pool(); @Twice var m = Mode.fixed(rate: 1, burst: 2); @Twice var d = ["x": 1]
    }

    struct WIndirect: Setting { @Indirect var p = Pool(); @Indirect var m = Mode.fixed(rate: 1, burst: 2) }

    struct WSynth: Setting { @Synth var p = Pool(); @Synth var m = Mode.fixed(rate: 1, burst: 2) }

    struct Keys: Setting {
        var maxConnections = 5; var pool = Pool(); var hidden = 3;
        enum CodingKeys: String, CodingKey { case maxConnections = "max_conn", pool = "db" }
    }

    struct Inner: Codable { var maxIdleTime = 7; var baseURL = "u"; var http2Enabled = true }

    struct Snake: Setting {
        var maxSize = 5; var dbPool = Inner(); var perTenant = ["bigCorp": Inner()];
        var retryMode = Mode.fixed(rate: 1, burst: 2)
        init() {}
        init(configurationBytes b: [UInt8]) throws {
            let d = JSONDecoder(); d.keyDecodingStrategy = .convertFromSnakeCase;
            self = try d.decode(Self.self, from: Data(b))
        }
        func configurationBytes() throws -> [UInt8] {
            let e = JSONEncoder(); e.keyEncodingStrategy = .convertToSnakeCase; e.outputFormatting = .sortedKeys;
            return Array(try e.encode(self))
        }
    }

    struct Inner2: Codable { var maxIdleTime = 7; var keepAlive = true }

    struct Snake2: Setting {
        var maxSize = 5; var dbPool = Inner2(); var perTenant = ["bigCorp": Inner2()];
        var startsAt = Date(timeIntervalSince1970: 1e9)
        init() {}
        init(configurationBytes b: [UInt8]) throws {
            let d = JSONDecoder(); d.keyDecodingStrategy = .convertFromSnakeCase; d.dateDecodingStrategy = .iso8601;
            self = try d.decode(Self.self, from: Data(b))
        }
        func configurationBytes() throws -> [UInt8] {
            let e = JSONEncoder(); e.keyEncodingStrategy = .convertToSnakeCase; e.dateEncodingStrategy = .iso8601;
            e.outputFormatting = .sortedKeys; return Array(try e.encode(self))
        }
    }

    class Base: Codable, @unchecked Sendable { var id = 1; var pool = Pool(); init() {} }

    final class Flat: Base, ConfigurationValue, @unchecked Sendable {
        var extra = 2; enum K: CodingKey { case extra }
        override init() { super.init() }
        required init(from d: any Decoder) throws {
            extra = try d.container(keyedBy: K.self).decode(Int.self, forKey: .extra); try super.init(from: d)
        }
        override func encode(to e: any Encoder) throws {
            try super.encode(to: e); var c = e.container(keyedBy: K.self); try c.encode(extra, forKey: .extra)
        }
    }

    final class Sup: Base, ConfigurationValue, @unchecked Sendable {
        var extra = 2; enum K: CodingKey { case extra }
        override init() { super.init() }
        required init(from d: any Decoder) throws {
            let c = try d.container(keyedBy: K.self); extra = try c.decode(Int.self, forKey: .extra);
            try super.init(from: c.superDecoder())
        }
        override func encode(to e: any Encoder) throws {
            var c = e.container(keyedBy: K.self); try c.encode(extra, forKey: .extra);
            try super.encode(to: c.superEncoder())
        }
    }

    final class SupMode: Base, ConfigurationValue, @unchecked Sendable {
        var level = Level.warn; enum K: CodingKey { case level }
        override init() { super.init() }
        required init(from d: any Decoder) throws {
            let c = try d.container(keyedBy: K.self);
            level = try c.decodeIfPresent(Level.self, forKey: .level) ?? .warn; try super.init(from: c.superDecoder())
        }
        override func encode(to e: any Encoder) throws {
            var c = e.container(keyedBy: K.self); try c.encode(level, forKey: .level);
            try super.encode(to: c.superEncoder())
        }
    }

    struct StrSame: Setting {
        var rate = 100; var maxBurst = 10; init() {}
        init(from d: any Decoder) throws {
            let c = try d.container(keyedBy: AnyKey.self); rate = try c.decode(Int.self, forKey: .init("rate"));
            maxBurst = try c.decode(Int.self, forKey: .init("max_burst"))
        }
        func encode(to e: any Encoder) throws {
            var c = e.container(keyedBy: AnyKey.self); try c.encode(rate, forKey: .init("rate"));
            try c.encode(maxBurst, forKey: .init("max_burst"))
        }
    }

    struct StrRenamed: Setting {
        var rate = 100; var isEnabled = true; var burst = 10; init() {}
        init(from d: any Decoder) throws {
            let c = try d.container(keyedBy: AnyKey.self); rate = try c.decode(Int.self, forKey: .init("rate"));
            isEnabled = try c.decode(Bool.self, forKey: .init("enabled"));
            burst = try c.decode(Int.self, forKey: .init("burst"))
        }
        func encode(to e: any Encoder) throws {
            var c = e.container(keyedBy: AnyKey.self); try c.encode(rate, forKey: .init("rate"));
            try c.encode(isEnabled, forKey: .init("enabled")); try c.encode(burst, forKey: .init("burst"))
        }
    }

    struct StrOpt: Setting {
        var rate = 100; var isEnabled = true; var cap: Int?; init(cap: Int?) { self.cap = cap }
        init(from d: any Decoder) throws {
            let c = try d.container(keyedBy: AnyKey.self); rate = try c.decode(Int.self, forKey: .init("rate"));
            isEnabled = try c.decode(Bool.self, forKey: .init("enabled"));
            cap = try c.decodeIfPresent(Int.self, forKey: .init("cap"))
        }
        func encode(to e: any Encoder) throws {
            var c = e.container(keyedBy: AnyKey.self); try c.encode(rate, forKey: .init("rate"));
            try c.encode(isEnabled, forKey: .init("enabled")); try c.encodeIfPresent(cap, forKey: .init("cap"))
        }
    }

    struct StrNested: Setting {
        var host = "h"; var port = 1; init() {}
        init(from d: any Decoder) throws {
            let c = try d.container(keyedBy: AnyKey.self).nestedContainer(keyedBy: AnyKey.self, forKey: .init("db"));
            host = try c.decode(String.self, forKey: .init("host"));
            port = try c.decode(Int.self, forKey: .init("port"))
        }
        func encode(to e: any Encoder) throws {
            var o = e.container(keyedBy: AnyKey.self);
            var c = o.nestedContainer(keyedBy: AnyKey.self, forKey: .init("db"));
            try c.encode(host, forKey: .init("host")); try c.encode(port, forKey: .init("port"))
        }
    }

    struct FixedNested: Setting {
        var host = "h"; var port = 1; var level = Level.info; init() {}; enum O: CodingKey { case db };
        enum I: CodingKey { case host, port, level }
        init(from d: any Decoder) throws {
            let c = try d.container(keyedBy: O.self).nestedContainer(keyedBy: I.self, forKey: .db);
            host = try c.decode(String.self, forKey: .host); port = try c.decode(Int.self, forKey: .port);
            level = try c.decode(Level.self, forKey: .level)
        }
        func encode(to e: any Encoder) throws {
            var o = e.container(keyedBy: O.self); var c = o.nestedContainer(keyedBy: I.self, forKey: .db);
            try c.encode(host, forKey: .host); try c.encode(port, forKey: .port); try c.encode(level, forKey: .level)
        }
    }

    struct AsDict: Setting {
        var maxConnections = 5; var idle = 2;
        enum CodingKeys: String, CodingKey { case maxConnections = "max_conn", idle }
        func encode(to e: any Encoder) throws { try ["max_conn": maxConnections, "idle": idle].encode(to: e) }
    }

    enum Region: String, CodingKey, Sendable { case eu, us, ap }

    struct PerRegion: Codable {
        var all: [Region: Pool]; init(_ a: [Region: Pool]) { all = a }
        init(from d: any Decoder) throws {
            let c = try d.container(keyedBy: Region.self);
            all = try Dictionary(uniqueKeysWithValues: c.allKeys.map { ($0, try c.decode(Pool.self, forKey: $0)) })
        }
        func encode(to e: any Encoder) throws {
            var c = e.container(keyedBy: Region.self); for (k, v) in all { try c.encode(v, forKey: k) }
        }
    }

    struct Regions1: Setting { var regions = PerRegion([.eu: Pool()]) }

    struct Regions2: Setting { var regions = PerRegion([.eu: Pool(), .ap: Pool()]) }

    struct Routes: Codable {
        var `default`: [String: Int]; var table: [String: Int] { `default` }; init(_ t: [String: Int]) { `default` = t }
        init(from d: any Decoder) throws { `default` = try .init(from: d) };
        func encode(to e: any Encoder) throws { try `default`.encode(to: e) }
    }

    struct Weights: Codable {
        var weights: [String: Int]; var total = 0; init(_ t: [String: Int]) { weights = t }
        init(from d: any Decoder) throws { weights = try .init(from: d) };
        func encode(to e: any Encoder) throws { try weights.encode(to: e) }
    }

    struct DictWrap: Setting { var r = Routes(["default": 1]); var w = Weights(["a": 1]) }

    struct Flattened: Setting {
        var pool = Pool(); var rate = 1; enum K: CodingKey { case rate }; init() {}
        init(from d: any Decoder) throws {
            pool = try Pool(from: d); rate = try d.container(keyedBy: K.self).decode(Int.self, forKey: .rate)
        }
        func encode(to e: any Encoder) throws {
            try pool.encode(to: e); var c = e.container(keyedBy: K.self); try c.encode(rate, forKey: .rate)
        }
    }

    struct FlatTagged: Setting {
        var store = Tagged.disk(Pool()); var rate = 1; enum K: CodingKey { case rate }; init() {}
        init(from d: any Decoder) throws {
            store = try Tagged(from: d); rate = try d.container(keyedBy: K.self).decode(Int.self, forKey: .rate)
        }
        func encode(to e: any Encoder) throws {
            try store.encode(to: e); var c = e.container(keyedBy: K.self); try c.encode(rate, forKey: .rate)
        }
    }

    struct Extra: Setting {
        var rate = 1; var more = ["x": 1]; enum K: CodingKey { case rate }; init() {}
        init(from d: any Decoder) throws {
            rate = try d.container(keyedBy: K.self).decode(Int.self, forKey: .rate);
            more = try [String: Int](from: d).filter { $0.key != "rate" }
        }
        func encode(to e: any Encoder) throws {
            var c = e.container(keyedBy: K.self); try c.encode(rate, forKey: .rate);
            var m = e.container(keyedBy: AnyKey.self); for (k, v) in more { try m.encode(v, forKey: .init(k)) }
        }
    }

    struct Opt: OptionSet, Codable { var rawValue: Int }

    struct Gen<T: Codable & Sendable>: Codable { var value: T; var note = "n" }

    struct Misc: Setting { var o = Opt(rawValue: 3); var g = Gen(value: Pool()); var gm = Gen(value: Mode.off) }

    struct ByLevelRaw: Setting {
        var level = Level.warn; var file: String?; enum CodingKeys: String, CodingKey { case level = "severity", file };
        init() {}
        init(from d: any Decoder) throws {
            let c = try d.container(keyedBy: CodingKeys.self);
            level = try c.decodeIfPresent(String.self, forKey: .level).flatMap(Level.init) ?? .debug;
            file = try c.decodeIfPresent(String.self, forKey: .file)
        }
        func encode(to e: any Encoder) throws {
            var c = e.container(keyedBy: CodingKeys.self); try c.encode(level.rawValue, forKey: .level);
            try c.encodeIfPresent(file, forKey: .file)
        }
    }

    enum Source { case builtIn, remote }

    struct Cached: Setting {
        var requestsPerSecond = 100; var note: String?; var source = Source.builtIn;
        enum CodingKeys: String, CodingKey { case requestsPerSecond = "rps", note }
    }

    enum TopEnum: Setting { case off, on(rate: Int, burst: Int) }

    @Observable final class Obs: Setting, @unchecked Sendable {
        var rate = 1; var pool = Pool(); init() {};
        enum CodingKeys: String, CodingKey { case _rate = "rate", _pool = "pool" }
    }

    struct Secret: Codable, CustomReflectable {
        var user = "u"; var password = "p"; var customMirror: Mirror { Mirror(self, children: []) }
    }

    enum Login: Codable, CustomReflectable {
        case none, basic(user: String, password: String), token(String);
        var customMirror: Mirror { Mirror(self, children: []) }
    }

    struct Secrets: Setting { var s = Secret(); var login = Login.basic(user: "u", password: "p") }

    indirect enum JV: Codable {
        case n(Int), o([String: JV])
        init(from d: any Decoder) throws {
            let c = try d.singleValueContainer();
            if let n = try? c.decode(Int.self) { self = .n(n) } else { self = .o(try c.decode([String: JV].self)) }
        }
        func encode(to e: any Encoder) throws {
            var c = e.singleValueContainer();
            switch self {
            case .n(let n): try c.encode(n);
            case .o(let o): try c.encode(o)
            }
        }
    }

    struct Free: Setting { var v = JV.o(["a": .o(["b": .n(1)])]); var n = 1 }

    struct DTO: Setting {
        var rate = 100; var burst = 10; struct W: Codable { var r: Int; var b: Int }; init() {}
        init(from d: any Decoder) throws { let w = try W(from: d); rate = w.r; burst = w.b };
        func encode(to e: any Encoder) throws { try W(r: rate, b: burst).encode(to: e) }
    }

    struct Envelope: Setting {
        var level = Level.warn; var rate = 100; struct W: Codable { var limits: X };
        struct X: Codable { var level: Level; var rate: Int }; init() {}
        init(from d: any Decoder) throws { let w = try W(from: d); level = w.limits.level; rate = w.limits.rate };
        func encode(to e: any Encoder) throws { try W(limits: X(level: level, rate: rate)).encode(to: e) }
    }

    enum Probe: Codable {
        case disk(Pool), memory(Int); enum K: CodingKey { case disk, memory }
        init(from d: any Decoder) throws {
            let c = try d.container(keyedBy: K.self);
            if let p = try c.decodeIfPresent(Pool.self, forKey: .disk) {
                self = .disk(p)
            } else {
                self = .memory(try c.decode(Int.self, forKey: .memory))
            }
        }
        func encode(to e: any Encoder) throws {
            var c = e.container(keyedBy: K.self);
            switch self {
            case .disk(let p): try c.encode(p, forKey: .disk);
            case .memory(let m): try c.encode(m, forKey: .memory)
            }
        }
    }

    struct Probes: Setting { var store = Probe.disk(Pool()) }

    struct Dur: Setting {
        var t = Duration.seconds(5); var l = [Duration.seconds(1)]; var m = ["a": Duration.seconds(1)];
        var r = Duration.seconds(1)...Duration.seconds(2); var pairs = [[0, 0]]
    }

}
