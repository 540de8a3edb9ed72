#include "client/open_channel.hpp"

#include "base/interrupted.hpp"
#include "base/json/json.hpp"
#include "base/secrets/digest.hpp"
#include "channel/sockets.hpp"
#include "client/own_token.hpp"
#include "client/query_builder.hpp"
#include "client/response_error.hpp"
#include "net/http_client/http_client_connection.hpp"
#include "net/http_client/http_fetch.hpp"
#include "net/http_server/http_server.hpp"
#include "net/loop/fd_watch.hpp"

namespace p2p {
namespace {

Result<HttpFetchResponse> request_channel(const ChannelAccess& access, const std::string& token,
                                          const ChannelAddress& to, StreamSocket kept = {}) {
  constexpr std::chrono::seconds time_to_open{30};
  QueryBuilder target("/channels/" + percent_encoded(to.node) + '/' + to.kind);
  if (!to.user.empty()) target.add("as", to.user);
  if (to.params.size() > 0) target.add("params", json::dump(to.params));
  constexpr std::size_t room_beside_frames = 4096;  // in the head of a request
  std::string headers;
  if (!to.first_frames.empty() && target.text().size() + token.size() < room_beside_frames)
    headers = std::string(first_frames_header) + ": " + base64url(to.first_frames) + "\r\n";

  Result<HttpFetchResponse> response;
  Loop loop(*access.clock, nullptr);
  HttpFetch fetch = http_fetch(
      loop, access.server,
      {.target = target.text(),
       .bearer = token,
       .upgrade = "p2p-channel/1",
       .headers = headers,
       .timeout = time_to_open,
       .keeps_connection = to.keeps_connection},
      [&](Result<HttpFetchResponse> received) {
        response = std::move(received);
        loop.stop();
      },
      std::move(kept));
  std::optional<FdWatch> watch;
  if (to.interrupt >= 0)
    watch.emplace(loop, to.interrupt, [&] {
      fetch.cancel();
      response = fail(interrupted_error());
      loop.stop();
    });
  loop.run();
  return response;
}

}  // namespace

Result<Channel> open_channel(const ChannelAccess& access, const ChannelAddress& to, StreamSocket kept) {
  Result<HttpFetchResponse> response = request_channel(access, access.token, to, std::move(kept));
  if (response && response->status == 401 && access.fetch_token) {
    const Result<std::string> token = access.fetch_token();
    if (!token) return fail(token.error());
    response = request_channel(access, *token, to);
  } else if (response && response->status == 403 && access.fetch_token && is_below_admin(access.token)) {
    const Result<std::string> token = access.fetch_token();  // the user may have been promoted
    if (token && !have_same_role(access.token, *token)) response = request_channel(access, *token, to);
  }
  if (!response) return fail(response.error());
  if (response->status == 101) {
    detect_dead_peer(response->socket);
    const HttpResponseHead head{101, response->fields};
    Channel channel(std::move(response->socket), std::move(response->body),
                    !head.field(keep_connection_header).empty());
    if (head.field(first_frames_header).empty()) channel.queue_frames(to.first_frames);
    channel.set_interrupt(to.interrupt);
    return channel;
  }
  const Result<Value> refusal = parse_response(
      {response->status, std::move(response->fields), std::move(response->body), access.clock->wall()},
      access.address);
  return refusal ? fail(Errc::unavailable, access.address +
                                               " answered without opening the requested data stream; check "
                                               "that it is a p2p_admin node of the same version")
                 : fail(refusal.error());
}

}  // namespace p2p
