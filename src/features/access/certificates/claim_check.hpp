// Decides on the hosts that a worker claims for its certificate. A name is looked up in DNS; unless it leads to the address
// that the request came from, the worker has to respond there with its certificate.
//
// Threads: the main loop.
#pragma once

#include "access/certificates/node_tls.hpp"
#include "access/joining/enrolment.hpp"

namespace p2p {

/// Both arguments outlive the result.
[[nodiscard]] Enrolment::CheckHosts claim_check(Peers& peers, const NodeTls& tls);

}  // namespace p2p
