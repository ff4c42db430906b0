import ConclaveClient

/// The description that one instance of a service registers.
///
/// It is stored in the JSON format of Curator's `ServiceDiscovery`, so that Swift and Java services can find each
/// other:
///
/// ```json
/// {"address":"10.0.0.7","enabled":true,"id":"1f0e…","name":"orders","payload":{"zone":"b"},"port":8080,
///  "registrationTimeUTC":1767225600000,"serviceType":"DYNAMIC","sslPort":null,"uriSpec":null}
/// ```
///
/// For a Java service to decode the metadata into one of its classes, the metadata needs a JSON field `@class` with the
/// name of that class, following Jackson's convention. Without this field, Java decodes a map.
public struct ServiceInstance<Metadata: Codable & Sendable>: Sendable {
    /// The name of the service.
    public var service: String
    /// The name of the instance, unique within the service. The default is a random UUID.
    public var id: String
    /// The instance's host name or IP address.
    public var address: String
    /// The port for connections without TLS, if there is one.
    public var port: Int?
    /// The port that speaks TLS, if there is one.
    public var tlsPort: Int?
    /// Application-defined details about the instance.
    public var metadata: Metadata?
    /// When the instance was registered, in milliseconds since 1970 by the registering process's clock.
    package var registeredMilliseconds: Int64 = 0
    /// Whether a ``ServicePicker`` may choose this instance.
    public var isEnabled: Bool

    /// Describes an instance. Without an `id` it gets a random UUID.
    public init(
        service: String, id: String? = nil, address: String, port: Int? = nil, tlsPort: Int? = nil,
        metadata: Metadata? = nil, isEnabled: Bool = true
    ) {
        var generator = AmbientRuntime.random
        self.service = service
        self.id = id ?? AttemptID(using: &generator).text
        self.address = address
        self.port = port
        self.tlsPort = tlsPort
        self.metadata = metadata
        self.isEnabled = isEnabled
    }
}

extension ServiceInstance: Equatable where Metadata: Equatable {}
extension ServiceInstance: Hashable where Metadata: Hashable {}

extension ServiceInstance: Codable, ConfigurationValue {
    private enum CodingKeys: String, CodingKey {
        case service = "name"
        case id
        case address
        case port
        case tlsPort = "sslPort"
        case metadata = "payload"
        case registeredMilliseconds = "registrationTimeUTC"
        case isEnabled = "enabled"
        case kind = "serviceType"
        case uri = "uriSpec"
    }

    /// Reads the JSON of this type or of Curator; unknown members are ignored.
    public init(from decoder: any Decoder) throws {
        let members = try decoder.container(keyedBy: CodingKeys.self)
        service = try members.decode(String.self, forKey: .service)
        id = try members.decode(String.self, forKey: .id)
        address = try members.decodeIfPresent(String.self, forKey: .address) ?? ""
        port = try members.decodeIfPresent(Int.self, forKey: .port)
        tlsPort = try members.decodeIfPresent(Int.self, forKey: .tlsPort)
        metadata = try members.decodeIfPresent(Metadata.self, forKey: .metadata)
        registeredMilliseconds = try members.decodeIfPresent(Int64.self, forKey: .registeredMilliseconds) ?? 0
        // Curator before 2.12 did not write the `enabled` field.
        isEnabled = try members.decodeIfPresent(Bool.self, forKey: .isEnabled) ?? true
    }

    /// Encodes all fields that Curator expects, writing `null` for absent values.
    public func encode(to encoder: any Encoder) throws {
        var members = encoder.container(keyedBy: CodingKeys.self)
        try members.encode(service, forKey: .service)
        try members.encode(id, forKey: .id)
        try members.encode(address, forKey: .address)
        try members.encode(port, forKey: .port)
        try members.encode(tlsPort, forKey: .tlsPort)
        try members.encode(metadata, forKey: .metadata)
        try members.encode(registeredMilliseconds, forKey: .registeredMilliseconds)
        try members.encode("DYNAMIC", forKey: .kind)
        try members.encodeNil(forKey: .uri)
        try members.encode(isEnabled, forKey: .isEnabled)
    }
}
