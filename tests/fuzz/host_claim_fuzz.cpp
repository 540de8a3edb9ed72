// The hosts in a worker's request for a certificate: a name that passes is a plain DNS name, and no other machine's.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>

#include "base/json/json.hpp"
#include "pki/host_claim.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const auto request = p2p::json::parse({reinterpret_cast<const char*>(data), size});
  if (!request) return 0;
  const auto claim = p2p::HostClaim::read(*request);
  if (!claim) return 0;
  if (claim->names.size() > p2p::HostClaim::max_names || (!claim->names.empty() && !claim->address))
    std::abort();
  p2p::TakenHosts taken;
  taken.add("web1", "web1");
  for (const std::string& name : claim->names)
    if (p2p::name_refusal(name, taken).empty() &&
        (name == "web1" || name.contains('*') || name.contains('\0')))
      std::abort();
  return 0;
}
