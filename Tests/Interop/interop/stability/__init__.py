"""Whether a healthy ensemble keeps its leader and its clients, and a sick leader is replaced in time.

The relay between the servers accepts connections at once, as a sidecar proxy does, and delays the first bytes by a
round trip. It limits the rate in each direction of each connection, and models neither packet loss nor slow start.
Clients reach their servers directly.
"""
