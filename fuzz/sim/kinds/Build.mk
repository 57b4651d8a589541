sim-y += kinds.o frames.o http.o mcp.o batch_formats.o batches.o websocket.o realtime.o background.o
test-y += frames_test
frames_test-y := frames.o ../bytes.o
