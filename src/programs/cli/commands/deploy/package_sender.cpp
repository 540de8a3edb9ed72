#include "cli/commands/deploy/package_sender.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "cli/output/cells.hpp"
#include "client/response_error.hpp"

namespace p2p {

void show_package_step(CliContext& cli, std::string_view text) {
  if (cli.terminal.info().err_is_terminal) cli.terminal.note(fmt::format("\r\x1b[K{}", text));
}

void show_package_progress(CliContext& cli, std::string_view step, std::size_t done, std::size_t size) {
  show_package_step(cli, fmt::format("{} {} of {}", step, text_of_bytes(static_cast<double>(done)),
                                     text_of_bytes(static_cast<double>(std::max(done, size)))));
}

Result<Value> PackageSender::send(ClientRequest request, std::chrono::seconds time) {
  if (!has_limit_) client_.set_timeout(time);
  request.content_type = "application/octet-stream";
  const Result<ClientResponse> response = client_.send(std::move(request));
  return response ? parse_response(*response, client_.address()) : fail(response.error());
}

std::unexpected<Error> PackageSender::not_stored() const {
  return fail(Errc::unavailable,
              client_.address() + " did not store the uploaded package; check that node's log");
}

}  // namespace p2p
