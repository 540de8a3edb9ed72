// NodeInfo: what a node announces about itself (memberlist's `alive`). Immutable, so that all tables, queues
// and messages of a process share one copy: a simulation of 10,000 nodes has 10,000 of them, not 100,000,000.
//
// Threads: any may read and release it.
#pragma once

#include <array>
#include <cstdint>
#include <string>

#include <boost/smart_ptr/intrusive_ptr.hpp>
#include <boost/smart_ptr/intrusive_ref_counter.hpp>

#include "base/endpoint.hpp"

namespace p2p::gossip {

using Bytes = std::string;  ///< binary data

/// memberlist's `Vsn`: lowest, highest and current version of its protocol, then the same for Serf's.
using ProtocolVersions = std::array<std::uint8_t, 6>;
inline constexpr ProtocolVersions our_versions{1, 5, 2, 2, 5, 5};

struct NodeInfo : boost::intrusive_ref_counter<NodeInfo, boost::thread_safe_counter> {
  NodeInfo(std::string name_, Endpoint endpoint_, Bytes meta_, ProtocolVersions versions_ = our_versions)
      : name(std::move(name_)), endpoint(endpoint_), meta(std::move(meta_)), versions(versions_) {}

  const std::string name;  ///< the node's id
  const Endpoint endpoint;
  const Bytes meta;  ///< the encoded tags (gossip/tags.hpp); at most 512 bytes
  const ProtocolVersions versions;

  [[nodiscard]] bool has_same_content(const NodeInfo& other) const {
    return name == other.name && endpoint == other.endpoint && meta == other.meta &&
           versions == other.versions;
  }
};
using NodeInfoPtr = boost::intrusive_ptr<const NodeInfo>;

}  // namespace p2p::gossip
