// Whatever address is pasted or requested, an accepted one is complete, and can be sent to a node as JSON.
#include <cstddef>
#include <cstdint>
#include <cstdlib>

#include "base/text/text_encoding.hpp"
#include "cli/commands/access/sso_callback.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const auto callback = p2p::SsoCallback::parse({reinterpret_cast<const char*>(data), size});
  if (!callback) return 0;
  if (callback->state.empty() || (callback->code.empty() && callback->error.empty())) std::abort();
  for (const std::string& member :
       {callback->state, callback->code, callback->iss, callback->error, callback->error_description})
    if (p2p::valid_utf8_bytes(member) != member.size()) std::abort();
  return 0;
}
