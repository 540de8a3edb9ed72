#include "service_layer/rpc/response_format.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

TEST(ResponseFormat, is_one_json_document_unless_a_stream_is_accepted) {
  for (const char* accept :
       {"", "*/*", "application/json", "text/html,application/xhtml+xml,*/*;q=0.8", ",", ";q=1",
        "application/x-ndjson;q=0", "application/x-ndjson;q=x", "application/x-ndjsons"})
    EXPECT_EQ(negotiate_format(accept), ResponseFormat::json) << accept;
}

TEST(ResponseFormat, follows_the_highest_weight) {
  EXPECT_EQ(negotiate_format("application/x-ndjson"), ResponseFormat::ndjson);
  EXPECT_EQ(negotiate_format("Application/X-NDJSON ; charset=utf-8"), ResponseFormat::ndjson);
  EXPECT_EQ(negotiate_format("text/event-stream"), ResponseFormat::event_stream);
  EXPECT_EQ(negotiate_format("application/json;q=0.5, application/x-ndjson"), ResponseFormat::ndjson);
  EXPECT_EQ(negotiate_format("application/x-ndjson; q=0.5, text/event-stream;q=0.501"),
            ResponseFormat::event_stream);
  EXPECT_EQ(negotiate_format("application/x-ndjson;q=0.5, application/json"), ResponseFormat::json);
  EXPECT_EQ(negotiate_format("application/x-ndjson, application/json"), ResponseFormat::json);
  EXPECT_EQ(negotiate_format("application/x-ndjson, text/event-stream"), ResponseFormat::ndjson);
  EXPECT_EQ(negotiate_format("application/x-ndjson, */*;q=0.1"), ResponseFormat::ndjson);
}

TEST(ResponseFormat, frames_each_item) {
  std::string line, event;
  begin_piece(ResponseFormat::ndjson, "item", line);
  line += "{}";
  end_piece(ResponseFormat::ndjson, line);
  EXPECT_EQ(line, "{}\n");
  begin_piece(ResponseFormat::event_stream, "item", event);
  event += "{}";
  end_piece(ResponseFormat::event_stream, event);
  EXPECT_EQ(event, "event: item\ndata: {}\n\n");
}

}  // namespace
}  // namespace p2p
