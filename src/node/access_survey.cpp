#include "node/access_survey.hpp"

#include <memory>
#include <utility>

#include "auth/access_table.hpp"
#include "net/http_fetch.hpp"

namespace p2p {
namespace {

struct RunningSurvey {
  AccessSurvey survey;
  Instant deadline;
  std::size_t next = 0, running = 0;
};

void continue_survey(Loop& loop, const std::shared_ptr<RunningSurvey>& state) {
  while (state->next < state->survey.machines.size() && state->running < AccessSurvey::max_requests &&
         loop.clock().now() < state->deadline) {
    ++state->running;
    http_fetch(loop, state->survey.machines[state->next++],
               {.target = "/peer/access",
                .body_limit = AccessTable::max_bytes,
                .timeout = AccessSurvey::request_timeout},
               [&loop, state](const Result<HttpFetchResponse>& response) {
                 --state->running;
                 if (response && response->status == 200) state->survey.on_table(response->body);
                 continue_survey(loop, state);
               });
  }
  if (state->running == 0) state->survey.on_end();
}

}  // namespace

void AccessSurvey::start(Loop& loop) && {
  const auto state = std::make_shared<RunningSurvey>(std::move(*this), loop.clock().now() + total_timeout);
  loop.post([&loop, state] { continue_survey(loop, state); });
}

}  // namespace p2p
