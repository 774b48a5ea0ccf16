// SPDX-License-Identifier: Apache-2.0
// Test doubles with the interfaces of USDC and of x402's channel contract. Never deploy them: anybody can mint.
pragma solidity ^0.8.20;

function typedHash(bytes memory name, bytes memory version, address home, bytes memory data) view returns (bytes32) {
    bytes32 kind = keccak256("EIP712Domain(string name,string version,uint256 chainId,address verifyingContract)");
    bytes32 domain = keccak256(abi.encode(kind, keccak256(name), keccak256(version), block.chainid, home));
    return keccak256(bytes.concat(hex"1901", domain, keccak256(data)));
}

function requireSigner(address signer, bytes32 hash, bytes memory signature) pure {
    (bytes32 r, bytes32 s) = abi.decode(signature, (bytes32, bytes32));
    require(signature.length == 65 && uint256(s) >> 255 == 0, "malformed signature");
    require(signer != address(0) && ecrecover(hash, uint8(signature[64]), r, s) == signer, "wrong signer");
}

contract Token {
    bytes32 constant RECEIVE = keccak256(
        "ReceiveWithAuthorization(address from,address to,uint256 value,uint256 validAfter,uint256 validBefore,bytes32 nonce)"
    );
    mapping(address => uint256) public balanceOf;
    mapping(address => mapping(bytes32 => bool)) used;

    function mint(address to, uint256 value) external {
        balanceOf[to] += value;
    }

    function transfer(address to, uint256 value) external returns (bool) {
        balanceOf[msg.sender] -= value;
        balanceOf[to] += value;
        return true;
    }

    function receiveWithAuthorization(
        address from, address to, uint256 value, uint256 since, uint256 until, bytes32 nonce, bytes memory signature
    ) external {
        require(to == msg.sender && since < block.timestamp && block.timestamp < until, "invalid authorization");
        require(!used[from][nonce], "used authorization");
        bytes memory data = abi.encode(RECEIVE, from, to, value, since, until, nonce);
        requireSigner(from, typedHash("USDC", "2", address(this), data), signature);
        used[from][nonce] = true;
        balanceOf[from] -= value;
        balanceOf[to] += value;
    }
}

contract Collector {
    function collect(address payer, Token token, uint256 value, bytes32 id, bytes memory data) external {
        (uint256 since, uint256 until, bytes32 nonce, bytes memory signature) =
            abi.decode(data, (uint256, uint256, bytes32, bytes));
        nonce = keccak256(bytes.concat(id, nonce));
        token.receiveWithAuthorization(payer, address(this), value, since, until, nonce, signature);
        token.transfer(msg.sender, value);
    }
}

contract Settlement {
    struct Config { address payer; address signer; address receiver; address claimer; Token token; uint40 delay; bytes32 salt; }
    struct Voucher { Config config; uint128 most; }
    struct Claim { Voucher voucher; bytes signature; uint128 total; }
    struct Account { uint128 given; uint128 taken; }
    struct Withdrawal { uint128 value; uint40 since; }

    bytes32 constant CONFIG = keccak256(
        "ChannelConfig(address payer,address payerAuthorizer,address receiver,address receiverAuthorizer,address token,uint40 withdrawDelay,bytes32 salt)"
    );
    bytes32 constant VOUCHER = keccak256("Voucher(bytes32 channelId,uint128 maxClaimableAmount)");

    mapping(bytes32 => Account) public channels;
    mapping(bytes32 => Withdrawal) public pendingWithdrawals;
    mapping(address => mapping(Token => Account)) public receivers;

    event ChannelCreated(bytes32 indexed id, Config config);
    event Deposited(bytes32 indexed id, address indexed sender, uint128 value, uint128 balance);

    modifier only(address one, address other) {
        require(msg.sender == one || msg.sender == other, "wrong sender");
        _;
    }

    function deposit(Config memory c, uint128 value, Collector collector, bytes memory data) external {
        require(value > 0 && c.receiver != address(0) && c.claimer != address(0), "invalid deposit");
        require(15 minutes <= c.delay && c.delay <= 30 days, "invalid delay");
        collector.collect(c.payer, c.token, value, id(c), data);
        Account storage account = channels[id(c)];
        if (account.given == 0) emit ChannelCreated(id(c), c);
        account.given += value;
        emit Deposited(id(c), msg.sender, value, account.given);
    }

    function claim(Claim[] memory rows) external {
        for (uint256 i; i < rows.length; i++) claimOne(rows[i].voucher.config, rows[i]);
    }

    function settle(address receiver, Token token) external {
        Account storage account = receivers[receiver][token];
        token.transfer(receiver, rest(account));
        account.taken = account.given;
    }

    function initiateWithdraw(Config memory c, uint128 value) external only(c.payer, c.signer) {
        require(pendingWithdrawals[id(c)].since == 0, "already withdrawing");
        require(0 < value && value <= rest(channels[id(c)]), "invalid amount");
        pendingWithdrawals[id(c)] = Withdrawal(value, uint40(block.timestamp));
    }

    function finalizeWithdraw(Config memory c) external only(c.payer, c.signer) {
        Withdrawal memory pending = pendingWithdrawals[id(c)];
        require(pending.since > 0 && block.timestamp >= pending.since + c.delay, "not due");
        repay(c, pending.value);
        delete pendingWithdrawals[id(c)];
    }

    function refund(Config memory c, uint128 value) external only(c.receiver, c.claimer) {
        require(value > 0, "invalid amount");
        value = repay(c, value);
        if (value < pendingWithdrawals[id(c)].value) pendingWithdrawals[id(c)].value -= value;
        else delete pendingWithdrawals[id(c)];
    }

    function claimOne(Config memory c, Claim memory row) private only(c.receiver, c.claimer) {
        Account storage account = channels[id(c)];
        if (row.total <= account.taken) return;
        require(row.total <= row.voucher.most && row.total <= account.given, "not covered");
        requireSigner(c.signer, hash(abi.encode(VOUCHER, id(c), row.voucher.most)), row.signature);
        receivers[c.receiver][c.token].given += row.total - account.taken;
        account.taken = row.total;
    }

    function repay(Config memory c, uint128 most) private returns (uint128 value) {
        value = rest(channels[id(c)]);
        if (value > most) value = most;
        channels[id(c)].given -= value;
        c.token.transfer(c.payer, value);
    }

    function rest(Account memory account) private pure returns (uint128) {
        return account.given - account.taken;
    }

    function id(Config memory c) private view returns (bytes32) {
        return hash(abi.encode(CONFIG, c));
    }

    function hash(bytes memory data) private view returns (bytes32) {
        return typedHash("x402 Batch Settlement", "1", address(this), data);
    }
}
