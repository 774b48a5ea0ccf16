// The part of libcuda.so.1 that the step meter calls.
extern "C" int cuThreadExchangeStreamCaptureMode(int*) { return 0; }
