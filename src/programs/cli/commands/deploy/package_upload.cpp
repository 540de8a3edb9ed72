#include "cli/commands/deploy/package_upload.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "cli/output/cells.hpp"
#include "client/response_error.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds longest_piece{60};

std::size_t received_of(const Value& progress) {
  const Value& received = progress["received"];
  return received.kind() == Value::Kind::integer ? static_cast<std::size_t>(received.as_int()) : 0;
}

}  // namespace

Result<void> upload_package(CliContext& cli, P2PClient& client, const Package& package) {
  const std::string target = "/packages/" + package.hash;
  const std::size_t size = package.archive.size();
  const bool is_shown = cli.terminal.info().err_is_terminal && size > package_piece;
  const bool has_limit = client.time_left().has_value();  // set by the user, for all
  if (!has_limit) client.set_timeout(longest_piece);
  Result<Value> progress = client.get(target);
  if (!progress && progress.error().code() != Errc::not_found) return fail(progress.error());
  while (!progress || (*progress)["complete"] != Value(true)) {
    const std::size_t offset = progress ? std::min(received_of(*progress), size) : 0;
    if (is_shown)
      cli.terminal.note(fmt::format("\r\x1b[Kuploading {} of {}", text_of_bytes(static_cast<double>(offset)),
                                    text_of_bytes(static_cast<double>(size))));
    if (!has_limit) client.set_timeout(longest_piece);
    const Result<ClientResponse> response =
        client.send({.method = "PUT",
                     .target = fmt::format("{}?offset={}&size={}", target, offset, size),
                     .body = package.archive.substr(offset, package_piece),
                     .content_type = "application/octet-stream"});
    progress = response ? parse_response(*response, client.address()) : fail(response.error());
    if (!progress) break;
    if ((*progress)["complete"] != Value(true) && received_of(*progress) <= offset)
      return fail(Errc::unavailable,
                  client.address() + " did not store the uploaded package; check that node's log");
  }
  if (is_shown) cli.terminal.note("\r\x1b[K");
  return progress ? Result<void>() : fail(progress.error());
}

}  // namespace p2p
