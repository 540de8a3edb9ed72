// PieceTicket: the permission for one node to read the files of one copy from another node. The node that the client is
// connected to issues it. In network mode that is the coordinator, which signs with the key of the CA. In local mode all
// nodes are one user's processes and trust each other, so tickets are unsigned, like replicated tables.
//
// No I/O. Threads: any.
#pragma once

#include <chrono>
#include <map>
#include <string>

#include "base/time/clock.hpp"
#include "fleet/table_signer.hpp"

namespace p2p {

struct PieceTicket {
  /// It is used at once; this allows for clocks that differ.
  static constexpr std::chrono::seconds lifetime{300};

  std::string id;                ///< of the receiver's channel
  std::string source, receiver;  ///< node ids
  std::string user;              ///< of `--as`
  Value request;                 ///< a CopyRequest, with the path
  std::string subject;           ///< the admin who copies
  Value credential{};            ///< the admin's TokenOrigin, whose revocation ends the transfer; null: none
  std::int64_t expires = 0;      ///< Unix time

  [[nodiscard]] Result<std::string> issue(const TableSigner& signer, WallTime now);
};

/// Checks the tickets that are presented to one node.
class TicketGate {
 public:
  explicit TicketGate(std::string self) : self_(std::move(self)) {}

  /// forbidden unless the ticket is signed, names this node and `caller`, has not expired, and has not been used.
  [[nodiscard]] Result<PieceTicket> admit(const TableSigner& signer, std::string_view document,
                                          std::string_view caller, WallTime now);

 private:
  const std::string self_;
  std::map<std::string, std::int64_t> used_;  // ids, until they expire
};

}  // namespace p2p
