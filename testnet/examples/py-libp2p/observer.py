"""Joins a Swarm network as protocol/README.md specifies it, and prints verified adverts and the next offer."""

import argparse
import os
import time
from hashlib import sha256
from typing import Any

import base58
import swarm_pb2 as wire
import trio
from libp2p import new_host
from libp2p.abc import IHost
from libp2p.crypto import ed25519, x25519
from libp2p.identity.identify.identify import identify_handler_for
from libp2p.kad_dht.pb.kademlia_pb2 import Message as Kademlia
from libp2p.peer.id import ID
from libp2p.peer.peerinfo import PeerInfo, info_from_p2p_addr
from libp2p.pubsub.gossipsub import GossipSub
from libp2p.pubsub.pubsub import Pubsub
from libp2p.security.noise.transport import Transport as Noise
from libp2p.tools.anyio_service import background_trio_service
from libp2p.utils.varint import encode_varint_prefixed, read_varint_prefixed_bytes_limited
from multiaddr import Multiaddr

ADVERT, OFFER = 1, 2
BODIES = {ADVERT: wire.ResourceAdvert, OFFER: wire.JobOffer}
SKEW_MS = 30_000


def open_envelope(data: bytes, network: str, number: int) -> tuple[str, Any]:
    """Returns the signer and the body (section 1)."""
    envelope = wire.Envelope.FromString(data)
    payload = wire.Payload.FromString(envelope.payload)
    if (payload.version, payload.network, payload.type) != (1, network, number):
        raise ValueError("wrong version, network or type")
    if not payload.issued_at - SKEW_MS <= time.time() * 1000 <= payload.expires_at + SKEW_MS:
        raise ValueError("expired, or issued in the future")
    signer = getattr(payload, "from")
    key = ID.from_base58(signer).extract_public_key()
    signed = f"swarm/1/{network}/{number}/{len(envelope.payload)}/".encode() + envelope.payload
    if not isinstance(key, ed25519.Ed25519PublicKey) or not key.verify(signed, envelope.signature):
        raise ValueError("wrong signature")
    return signer, BODIES[number].FromString(payload.body)


def create_host(network: str, secret: bytes) -> IHost:
    keys = ed25519.create_new_key_pair()
    noise = Noise(keys, x25519.create_new_key_pair().private_key)
    # py-libp2p's transport has no option for the prologue, but its handshake pattern has.
    pattern = noise.get_pattern()
    pattern.prologue = f"swarm/1/{network}".encode() + secret
    noise.get_pattern = lambda: pattern
    host = new_host(keys, sec_opt={"/noise": noise}, muxer_preference="YAMUX")
    host.set_stream_handler("/swarm/id/1.0.0", identify_handler_for(host))
    return host


def message_id(message: Any) -> bytes:
    topic = message.topicIDs[0]
    return sha256(f"{len(topic)}/{topic}/".encode() + message.data).digest()[:20]


async def ask(host: IHost, peer: PeerInfo, protocol: str, request: Any) -> bytes:
    await host.connect(peer)
    stream = await host.new_stream(peer.peer_id, [protocol])
    await stream.write(encode_varint_prefixed(request.SerializeToString()))
    reply = await read_varint_prefixed_bytes_limited(stream, 1 << 20)
    await stream.close()
    return reply


async def closest_servers(host: IHost, first: PeerInfo, key: bytes) -> list[PeerInfo]:
    """Walks the DHT (section 4). py-libp2p's own Kademlia has a fixed protocol ID."""

    def distance(peer: PeerInfo) -> bytes:
        return bytes(a ^ b for a, b in zip(sha256(key).digest(), sha256(peer.peer_id.to_bytes()).digest()))

    known = {first.peer_id: first}
    asked: set[ID] = set()
    while True:
        closest = sorted(known.values(), key=distance)[:8]
        peer = next((each for each in closest if each.peer_id not in asked), None)
        if peer is None:
            return closest
        asked.add(peer.peer_id)
        reply = await ask(host, peer, "/swarm/kad/1.0.0", Kademlia(type=Kademlia.FIND_NODE, key=key))
        for found in Kademlia.FromString(reply).closerPeers:
            known.setdefault(ID(found.id), PeerInfo(ID(found.id), [Multiaddr(each) for each in found.addrs]))


async def observe(address: str, network: str, secret: bytes, unit_class: str) -> None:
    host = create_host(network, secret)
    router = GossipSub(["/meshsub/1.1.0"], degree=8, degree_low=6, degree_high=12, heartbeat_interval=1)
    pubsub = Pubsub(host, router, strict_signing=False, msg_id_constructor=message_id)
    key = f"/swarm/cap/v1/{unit_class}/any"
    topic = f"/swarm/1/offers/{unit_class}/any"
    query = wire.AdvertRequest(get={"keys": [key], "needs": {"nodes": 1}, "limit": 32})
    with trio.fail_after(300):
        async with host.run([]), background_trio_service(pubsub), background_trio_service(router):
            pubsub.set_topic_validator(topic, lambda _, each: bool(open_envelope(each.data, network, OFFER)), False)
            offers = await pubsub.subscribe(topic)
            for server in await closest_servers(host, info_from_p2p_addr(Multiaddr(address)), key.encode()):
                for data in wire.AdvertReply.FromString(await ask(host, server, "/swarm/advert/1.0.0", query)).adverts:
                    provider, advert = open_envelope(data, network, ADVERT)
                    print(f"advert {advert.name!r} from {provider}, stored at {server.peer_id}")
            print("waiting for an offer", flush=True)
            requester, offer = open_envelope((await offers.get()).data, network, OFFER)
            print(f"offer {offer.job!r} from {requester}", flush=True)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, epilog="For a private network, set INVITATION.")
    parser.add_argument("address", help="a node's TCP multiaddr, with its peer ID")
    parser.add_argument("network", help="the network's name")
    parser.add_argument("unit_class", help="cpu, gpu, or a GPU class such as a100")
    args = parser.parse_args()
    secret = base58.b58decode(os.environ.get("INVITATION", "").rpartition("#")[2])[:32]
    trio.run(observe, args.address, args.network, secret, args.unit_class)
