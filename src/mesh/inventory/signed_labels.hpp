// SignedLabels: the labels of one machine with the coordinator's signature, as the inventory stores them.
//
// Workers hand entries back to a coordinator that was restored, so the signature has to prove more than the labels:
//   - the cluster and the name: they cannot be moved to another machine;
//   - the epoch of the name, which a revocation ends: they do not pass to the machine that replaces this one;
//   - a serial number, which grows with each change: earlier labels cannot be replayed. It follows the clock, so that a
//     change after a restore also wins against those that the restore has lost.
//
// Threads: any. No I/O.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <p2p/value.hpp>

#include "base/result.hpp"
#include "model/labels.hpp"
#include "pki/cluster_ca.hpp"

namespace p2p {

struct SignedLabels {
  Labels values{};
  std::uint64_t serial = 0;  ///< 0: they were never set
  std::uint64_t epoch = 0;
  std::string signature{};

  bool operator==(const SignedLabels&) const = default;

  [[nodiscard]] Result<void> sign(const ClusterCa& ca, std::string_view cluster_id, std::string_view machine);
  [[nodiscard]] bool is_signed_by(std::string_view ca_certificate, std::string_view cluster_id,
                                  std::string_view machine) const;

  [[nodiscard]] Value document() const;
  /// From null: none. invalid_params when it is damaged or over a limit. Does not verify the signature.
  [[nodiscard]] static Result<SignedLabels> read(const Value& document);
};

}  // namespace p2p
