// A list of endpoints as configuration for nginx, Traefik, HAProxy and Prometheus. Names have the prefix "p2p-", since an
// upstream would otherwise shadow the host of the same name.
//
// Pure. Threads: any.
#pragma once

#include <array>

#include "endpoints/endpoint_list.hpp"

namespace p2p {

struct EndpointFormat {
  std::string_view name, file;
  std::string (*text)(const EndpointList& list);
};

extern const std::array<EndpointFormat, 4> endpoint_formats;

}  // namespace p2p
