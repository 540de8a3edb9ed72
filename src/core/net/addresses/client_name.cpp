#include "net/addresses/client_name.hpp"

namespace p2p {
namespace {

std::string user_text(const LocalPeer& process) { return "unix:uid=" + std::to_string(process.uid); }

}  // namespace

std::string ClientName::text() const { return process ? user_text(*process) : address.text(); }

std::string ClientName::text_without_port() const {
  return process ? user_text(*process) : address.address_text();
}

}  // namespace p2p
