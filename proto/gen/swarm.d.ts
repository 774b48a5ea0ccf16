import * as $protobuf from "protobufjs/minimal.js";
import Long = require("long");

/** Namespace swarm. */
export namespace swarm {

    /**
     * Properties of an Envelope.
     * @deprecated Use swarm.Envelope.$Properties instead.
     */
    interface IEnvelope extends swarm.Envelope.$Properties {
    }

    /** Represents an Envelope. */
    class Envelope {

        /**
         * Constructs a new Envelope.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Envelope.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Envelope payload. */
        payload: Uint8Array;

        /** Envelope signature. */
        signature: Uint8Array;

        /**
         * Encodes the specified Envelope message. Does not implicitly {@link swarm.Envelope.verify|verify} messages.
         * @param message Envelope message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Envelope.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes an Envelope message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Envelope & swarm.Envelope.$Shape} Envelope
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Envelope & swarm.Envelope.$Shape;

        /**
         * Creates a plain object from an Envelope message. Also converts values to other types if specified.
         * @param message Envelope
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Envelope, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Envelope to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Envelope {

        /** Properties of an Envelope. */
        interface $Properties {

            /** Envelope payload */
            payload?: (Uint8Array|null);

            /** Envelope signature */
            signature?: (Uint8Array|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of an Envelope. */
        type $Shape = swarm.Envelope.$Properties;
    }

    /**
     * Properties of a Payload.
     * @deprecated Use swarm.Payload.$Properties instead.
     */
    interface IPayload extends swarm.Payload.$Properties {
    }

    /** Represents a Payload. */
    class Payload {

        /**
         * Constructs a new Payload.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Payload.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Payload version. */
        version: number;

        /** Payload network. */
        network: string;

        /** Payload type. */
        type: number;

        /** Payload from. */
        from: string;

        /** Payload issuedAt. */
        issuedAt: number;

        /** Payload expiresAt. */
        expiresAt: number;

        /** Payload body. */
        body: Uint8Array;

        /**
         * Encodes the specified Payload message. Does not implicitly {@link swarm.Payload.verify|verify} messages.
         * @param message Payload message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Payload.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a Payload message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Payload & swarm.Payload.$Shape} Payload
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Payload & swarm.Payload.$Shape;

        /**
         * Creates a plain object from a Payload message. Also converts values to other types if specified.
         * @param message Payload
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Payload, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Payload to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Payload {

        /** Properties of a Payload. */
        interface $Properties {

            /** Payload version */
            version?: (number|null);

            /** Payload network */
            network?: (string|null);

            /** Payload type */
            type?: (number|null);

            /** Payload from */
            from?: (string|null);

            /** Payload issuedAt */
            issuedAt?: (number|null);

            /** Payload expiresAt */
            expiresAt?: (number|null);

            /** Payload body */
            body?: (Uint8Array|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a Payload. */
        type $Shape = swarm.Payload.$Properties;
    }

    /**
     * Properties of a GpuRequest.
     * @deprecated Use swarm.GpuRequest.$Properties instead.
     */
    interface IGpuRequest extends swarm.GpuRequest.$Properties {
    }

    /** Represents a GpuRequest. */
    class GpuRequest {

        /**
         * Constructs a new GpuRequest.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.GpuRequest.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** GpuRequest models. */
        models: string[];

        /** GpuRequest minMemoryGb. */
        minMemoryGb: number;

        /** GpuRequest maxMemoryGb. */
        maxMemoryGb: number;

        /** GpuRequest count. */
        count: number;

        /** GpuRequest minDriver. */
        minDriver: string;

        /** GpuRequest minCuda. */
        minCuda: string;

        /** GpuRequest minCompute. */
        minCompute: string;

        /** GpuRequest driverIfKnown. */
        driverIfKnown: boolean;

        /** GpuRequest codeFrom. */
        codeFrom: string;

        /** GpuRequest codeBelow. */
        codeBelow: string;

        /** GpuRequest compatDrivers. */
        compatDrivers: string;

        /** GpuRequest ptx. */
        ptx?: (swarm.PtxNeed.$Properties|null);

        /** GpuRequest ptxFromLock. */
        ptxFromLock?: (boolean|null);

        /**
         * Encodes the specified GpuRequest message. Does not implicitly {@link swarm.GpuRequest.verify|verify} messages.
         * @param message GpuRequest message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.GpuRequest.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a GpuRequest message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.GpuRequest & swarm.GpuRequest.$Shape} GpuRequest
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.GpuRequest & swarm.GpuRequest.$Shape;

        /**
         * Creates a plain object from a GpuRequest message. Also converts values to other types if specified.
         * @param message GpuRequest
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.GpuRequest, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this GpuRequest to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace GpuRequest {

        /** Properties of a GpuRequest. */
        interface $Properties {

            /** GpuRequest models */
            models?: (string[]|null);

            /** GpuRequest minMemoryGb */
            minMemoryGb?: (number|null);

            /** GpuRequest maxMemoryGb */
            maxMemoryGb?: (number|null);

            /** GpuRequest count */
            count?: (number|null);

            /** GpuRequest minDriver */
            minDriver?: (string|null);

            /** GpuRequest minCuda */
            minCuda?: (string|null);

            /** GpuRequest minCompute */
            minCompute?: (string|null);

            /** GpuRequest driverIfKnown */
            driverIfKnown?: (boolean|null);

            /** GpuRequest codeFrom */
            codeFrom?: (string|null);

            /** GpuRequest codeBelow */
            codeBelow?: (string|null);

            /** GpuRequest compatDrivers */
            compatDrivers?: (string|null);

            /** GpuRequest ptx */
            ptx?: (swarm.PtxNeed.$Properties|null);

            /** GpuRequest ptxFromLock */
            ptxFromLock?: (boolean|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a GpuRequest. */
        type $Shape = swarm.GpuRequest.$Properties;
    }

    /**
     * Properties of a PtxNeed.
     * @deprecated Use swarm.PtxNeed.$Properties instead.
     */
    interface IPtxNeed extends swarm.PtxNeed.$Properties {
    }

    /** Represents a PtxNeed. */
    class PtxNeed {

        /**
         * Constructs a new PtxNeed.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.PtxNeed.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** PtxNeed compute. */
        compute: string;

        /** PtxNeed driver. */
        driver: string;

        /**
         * Encodes the specified PtxNeed message. Does not implicitly {@link swarm.PtxNeed.verify|verify} messages.
         * @param message PtxNeed message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.PtxNeed.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a PtxNeed message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.PtxNeed & swarm.PtxNeed.$Shape} PtxNeed
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.PtxNeed & swarm.PtxNeed.$Shape;

        /**
         * Creates a plain object from a PtxNeed message. Also converts values to other types if specified.
         * @param message PtxNeed
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.PtxNeed, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this PtxNeed to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace PtxNeed {

        /** Properties of a PtxNeed. */
        interface $Properties {

            /** PtxNeed compute */
            compute?: (string|null);

            /** PtxNeed driver */
            driver?: (string|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a PtxNeed. */
        type $Shape = swarm.PtxNeed.$Properties;
    }

    /**
     * Properties of a UnitOffer.
     * @deprecated Use swarm.UnitOffer.$Properties instead.
     */
    interface IUnitOffer extends swarm.UnitOffer.$Properties {
    }

    /** Represents a UnitOffer. */
    class UnitOffer {

        /**
         * Constructs a new UnitOffer.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.UnitOffer.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** UnitOffer unit. */
        unit: string;

        /** UnitOffer model. */
        model: string;

        /** UnitOffer vramMib. */
        vramMib: number;

        /** UnitOffer memoryGb. */
        memoryGb: number;

        /** UnitOffer claimed. */
        claimed: boolean;

        /** UnitOffer cpus. */
        cpus: number;

        /** UnitOffer memoryMib. */
        memoryMib: number;

        /** UnitOffer compute. */
        compute: string;

        /**
         * Encodes the specified UnitOffer message. Does not implicitly {@link swarm.UnitOffer.verify|verify} messages.
         * @param message UnitOffer message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.UnitOffer.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a UnitOffer message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.UnitOffer & swarm.UnitOffer.$Shape} UnitOffer
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.UnitOffer & swarm.UnitOffer.$Shape;

        /**
         * Creates a plain object from a UnitOffer message. Also converts values to other types if specified.
         * @param message UnitOffer
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.UnitOffer, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this UnitOffer to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace UnitOffer {

        /** Properties of a UnitOffer. */
        interface $Properties {

            /** UnitOffer unit */
            unit?: (string|null);

            /** UnitOffer model */
            model?: (string|null);

            /** UnitOffer vramMib */
            vramMib?: (number|null);

            /** UnitOffer memoryGb */
            memoryGb?: (number|null);

            /** UnitOffer claimed */
            claimed?: (boolean|null);

            /** UnitOffer cpus */
            cpus?: (number|null);

            /** UnitOffer memoryMib */
            memoryMib?: (number|null);

            /** UnitOffer compute */
            compute?: (string|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a UnitOffer. */
        type $Shape = swarm.UnitOffer.$Properties;
    }

    /**
     * Properties of a Blob.
     * @deprecated Use swarm.Blob.$Properties instead.
     */
    interface IBlob extends swarm.Blob.$Properties {
    }

    /** Represents a Blob. */
    class Blob {

        /**
         * Constructs a new Blob.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Blob.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Blob sha256. */
        sha256: string;

        /** Blob sizeBytes. */
        sizeBytes: number;

        /**
         * Encodes the specified Blob message. Does not implicitly {@link swarm.Blob.verify|verify} messages.
         * @param message Blob message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Blob.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a Blob message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Blob & swarm.Blob.$Shape} Blob
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Blob & swarm.Blob.$Shape;

        /**
         * Creates a plain object from a Blob message. Also converts values to other types if specified.
         * @param message Blob
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Blob, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Blob to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Blob {

        /** Properties of a Blob. */
        interface $Properties {

            /** Blob sha256 */
            sha256?: (string|null);

            /** Blob sizeBytes */
            sizeBytes?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a Blob. */
        type $Shape = swarm.Blob.$Properties;
    }

    /**
     * Properties of an ImageNeed.
     * @deprecated Use swarm.ImageNeed.$Properties instead.
     */
    interface IImageNeed extends swarm.ImageNeed.$Properties {
    }

    /** Represents an ImageNeed. */
    class ImageNeed {

        /**
         * Constructs a new ImageNeed.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.ImageNeed.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** ImageNeed list. */
        list: string;

        /** ImageNeed sizeBytes. */
        sizeBytes: number;

        /** ImageNeed diskBytes. */
        diskBytes: number;

        /** ImageNeed host. */
        host: string;

        /** ImageNeed arch. */
        arch: string;

        /** ImageNeed libc. */
        libc: string;

        /**
         * Encodes the specified ImageNeed message. Does not implicitly {@link swarm.ImageNeed.verify|verify} messages.
         * @param message ImageNeed message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.ImageNeed.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes an ImageNeed message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.ImageNeed & swarm.ImageNeed.$Shape} ImageNeed
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.ImageNeed & swarm.ImageNeed.$Shape;

        /**
         * Creates a plain object from an ImageNeed message. Also converts values to other types if specified.
         * @param message ImageNeed
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.ImageNeed, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this ImageNeed to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace ImageNeed {

        /** Properties of an ImageNeed. */
        interface $Properties {

            /** ImageNeed list */
            list?: (string|null);

            /** ImageNeed sizeBytes */
            sizeBytes?: (number|null);

            /** ImageNeed diskBytes */
            diskBytes?: (number|null);

            /** ImageNeed host */
            host?: (string|null);

            /** ImageNeed arch */
            arch?: (string|null);

            /** ImageNeed libc */
            libc?: (string|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of an ImageNeed. */
        type $Shape = swarm.ImageNeed.$Properties;
    }

    /**
     * Properties of a Payment.
     * @deprecated Use swarm.Payment.$Properties instead.
     */
    interface IPayment extends swarm.Payment.$Properties {
    }

    /** Represents a Payment. */
    class Payment {

        /**
         * Constructs a new Payment.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Payment.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Payment currency. */
        currency: string;

        /** Payment chain. */
        chain?: (string|null);

        /**
         * Encodes the specified Payment message. Does not implicitly {@link swarm.Payment.verify|verify} messages.
         * @param message Payment message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Payment.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a Payment message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Payment & swarm.Payment.$Shape} Payment
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Payment & swarm.Payment.$Shape;

        /**
         * Creates a plain object from a Payment message. Also converts values to other types if specified.
         * @param message Payment
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Payment, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Payment to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Payment {

        /** Properties of a Payment. */
        interface $Properties {

            /** Payment currency */
            currency?: (string|null);

            /** Payment chain */
            chain?: (string|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a Payment. */
        type $Shape = swarm.Payment.$Properties;
    }

    /**
     * Properties of a Payee.
     * @deprecated Use swarm.Payee.$Properties instead.
     */
    interface IPayee extends swarm.Payee.$Properties {
    }

    /** Represents a Payee. */
    class Payee {

        /**
         * Constructs a new Payee.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Payee.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Payee receiver. */
        receiver: string;

        /** Payee authorizer. */
        authorizer: string;

        /**
         * Encodes the specified Payee message. Does not implicitly {@link swarm.Payee.verify|verify} messages.
         * @param message Payee message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Payee.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a Payee message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Payee & swarm.Payee.$Shape} Payee
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Payee & swarm.Payee.$Shape;

        /**
         * Creates a plain object from a Payee message. Also converts values to other types if specified.
         * @param message Payee
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Payee, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Payee to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Payee {

        /** Properties of a Payee. */
        interface $Properties {

            /** Payee receiver */
            receiver?: (string|null);

            /** Payee authorizer */
            authorizer?: (string|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a Payee. */
        type $Shape = swarm.Payee.$Properties;
    }

    /**
     * Properties of a Voucher.
     * @deprecated Use swarm.Voucher.$Properties instead.
     */
    interface IVoucher extends swarm.Voucher.$Properties {
    }

    /** Represents a Voucher. */
    class Voucher {

        /**
         * Constructs a new Voucher.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Voucher.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Voucher totalMicro. */
        totalMicro: number;

        /** Voucher signature. */
        signature: string;

        /**
         * Encodes the specified Voucher message. Does not implicitly {@link swarm.Voucher.verify|verify} messages.
         * @param message Voucher message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Voucher.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a Voucher message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Voucher & swarm.Voucher.$Shape} Voucher
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Voucher & swarm.Voucher.$Shape;

        /**
         * Creates a plain object from a Voucher message. Also converts values to other types if specified.
         * @param message Voucher
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Voucher, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Voucher to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Voucher {

        /** Properties of a Voucher. */
        interface $Properties {

            /** Voucher totalMicro */
            totalMicro?: (number|null);

            /** Voucher signature */
            signature?: (string|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a Voucher. */
        type $Shape = swarm.Voucher.$Properties;
    }

    /**
     * Properties of a Requirements.
     * @deprecated Use swarm.Requirements.$Properties instead.
     */
    interface IRequirements extends swarm.Requirements.$Properties {
    }

    /** Represents a Requirements. */
    class Requirements {

        /**
         * Constructs a new Requirements.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Requirements.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Requirements nodes. */
        nodes: number;

        /** Requirements gpus. */
        gpus?: (swarm.GpuRequest.$Properties|null);

        /** Requirements cpus. */
        cpus: number;

        /** Requirements memoryMib. */
        memoryMib: number;

        /** Requirements region. */
        region: string;

        /** Requirements maxPriceMicroPerGpuHour. */
        maxPriceMicroPerGpuHour: number;

        /** Requirements acceptClaimed. */
        acceptClaimed: boolean;

        /** Requirements archiveBytes. */
        archiveBytes: number;

        /** Requirements durationMs. */
        durationMs: number;

        /** Requirements termMs. */
        termMs: number;

        /** Requirements ray. */
        ray: string;

        /** Requirements python. */
        python: string;

        /** Requirements requirements. */
        requirements: string;

        /** Requirements perNode. */
        perNode: boolean;

        /** Requirements egress. */
        egress: string;

        /** Requirements dataBytes. */
        dataBytes: number;

        /** Requirements minNodes. */
        minNodes: number;

        /** Requirements index. */
        index: string;

        /** Requirements extraIndexes. */
        extraIndexes: string[];

        /** Requirements packageSketch. */
        packageSketch?: (string|null);

        /** Requirements hub. */
        hub: boolean;

        /** Requirements family. */
        family: string;

        /** Requirements image. */
        image?: (swarm.ImageNeed.$Properties|null);

        /** Requirements forget. */
        forget?: (boolean|null);

        /** Requirements features. */
        features: string[];

        /** Requirements packed. */
        packed?: (boolean|null);

        /** Requirements divisible. */
        divisible?: (boolean|null);

        /** Requirements isService. */
        isService?: (boolean|null);

        /** Requirements sync. */
        sync?: (string|null);

        /** Requirements isolation. */
        isolation?: (string|null);

        /** Requirements archiveSketch. */
        archiveSketch?: (string|null);

        /** Requirements pays. */
        pays?: (swarm.Payment.$Properties|null);

        /** Requirements limitUnit. */
        limitUnit?: (string|null);

        /** Requirements rayOnDemand. */
        rayOnDemand?: (boolean|null);

        /** Requirements maxNodes. */
        maxNodes?: (number|null);

        /** Requirements totalGpus. */
        totalGpus?: (number|null);

        /**
         * Encodes the specified Requirements message. Does not implicitly {@link swarm.Requirements.verify|verify} messages.
         * @param message Requirements message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Requirements.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a Requirements message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Requirements & swarm.Requirements.$Shape} Requirements
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Requirements & swarm.Requirements.$Shape;

        /**
         * Creates a plain object from a Requirements message. Also converts values to other types if specified.
         * @param message Requirements
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Requirements, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Requirements to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Requirements {

        /** Properties of a Requirements. */
        interface $Properties {

            /** Requirements nodes */
            nodes?: (number|null);

            /** Requirements gpus */
            gpus?: (swarm.GpuRequest.$Properties|null);

            /** Requirements cpus */
            cpus?: (number|null);

            /** Requirements memoryMib */
            memoryMib?: (number|null);

            /** Requirements region */
            region?: (string|null);

            /** Requirements maxPriceMicroPerGpuHour */
            maxPriceMicroPerGpuHour?: (number|null);

            /** Requirements acceptClaimed */
            acceptClaimed?: (boolean|null);

            /** Requirements archiveBytes */
            archiveBytes?: (number|null);

            /** Requirements durationMs */
            durationMs?: (number|null);

            /** Requirements termMs */
            termMs?: (number|null);

            /** Requirements ray */
            ray?: (string|null);

            /** Requirements python */
            python?: (string|null);

            /** Requirements requirements */
            requirements?: (string|null);

            /** Requirements perNode */
            perNode?: (boolean|null);

            /** Requirements egress */
            egress?: (string|null);

            /** Requirements dataBytes */
            dataBytes?: (number|null);

            /** Requirements minNodes */
            minNodes?: (number|null);

            /** Requirements index */
            index?: (string|null);

            /** Requirements extraIndexes */
            extraIndexes?: (string[]|null);

            /** Requirements packageSketch */
            packageSketch?: (string|null);

            /** Requirements hub */
            hub?: (boolean|null);

            /** Requirements family */
            family?: (string|null);

            /** Requirements image */
            image?: (swarm.ImageNeed.$Properties|null);

            /** Requirements forget */
            forget?: (boolean|null);

            /** Requirements features */
            features?: (string[]|null);

            /** Requirements packed */
            packed?: (boolean|null);

            /** Requirements divisible */
            divisible?: (boolean|null);

            /** Requirements isService */
            isService?: (boolean|null);

            /** Requirements sync */
            sync?: (string|null);

            /** Requirements isolation */
            isolation?: (string|null);

            /** Requirements archiveSketch */
            archiveSketch?: (string|null);

            /** Requirements pays */
            pays?: (swarm.Payment.$Properties|null);

            /** Requirements limitUnit */
            limitUnit?: (string|null);

            /** Requirements rayOnDemand */
            rayOnDemand?: (boolean|null);

            /** Requirements maxNodes */
            maxNodes?: (number|null);

            /** Requirements totalGpus */
            totalGpus?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a Requirements. */
        type $Shape = swarm.Requirements.$Properties;
    }

    /**
     * Properties of a DataHolder.
     * @deprecated Use swarm.DataHolder.$Properties instead.
     */
    interface IDataHolder extends swarm.DataHolder.$Properties {
    }

    /** Represents a DataHolder. */
    class DataHolder {

        /**
         * Constructs a new DataHolder.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.DataHolder.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** DataHolder peer. */
        peer: string;

        /** DataHolder addrs. */
        addrs: string[];

        /**
         * Encodes the specified DataHolder message. Does not implicitly {@link swarm.DataHolder.verify|verify} messages.
         * @param message DataHolder message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.DataHolder.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a DataHolder message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.DataHolder & swarm.DataHolder.$Shape} DataHolder
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.DataHolder & swarm.DataHolder.$Shape;

        /**
         * Creates a plain object from a DataHolder message. Also converts values to other types if specified.
         * @param message DataHolder
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.DataHolder, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this DataHolder to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace DataHolder {

        /** Properties of a DataHolder. */
        interface $Properties {

            /** DataHolder peer */
            peer?: (string|null);

            /** DataHolder addrs */
            addrs?: (string[]|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a DataHolder. */
        type $Shape = swarm.DataHolder.$Properties;
    }

    /**
     * Properties of a Dataset.
     * @deprecated Use swarm.Dataset.$Properties instead.
     */
    interface IDataset extends swarm.Dataset.$Properties {
    }

    /** Represents a Dataset. */
    class Dataset {

        /**
         * Constructs a new Dataset.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Dataset.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Dataset name. */
        name: string;

        /** Dataset manifest. */
        manifest?: (swarm.Blob.$Properties|null);

        /** Dataset sizeBytes. */
        sizeBytes: number;

        /** Dataset keptBy. */
        keptBy: swarm.DataHolder.$Properties[];

        /**
         * Encodes the specified Dataset message. Does not implicitly {@link swarm.Dataset.verify|verify} messages.
         * @param message Dataset message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Dataset.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a Dataset message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Dataset & swarm.Dataset.$Shape} Dataset
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Dataset & swarm.Dataset.$Shape;

        /**
         * Creates a plain object from a Dataset message. Also converts values to other types if specified.
         * @param message Dataset
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Dataset, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Dataset to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Dataset {

        /** Properties of a Dataset. */
        interface $Properties {

            /** Dataset name */
            name?: (string|null);

            /** Dataset manifest */
            manifest?: (swarm.Blob.$Properties|null);

            /** Dataset sizeBytes */
            sizeBytes?: (number|null);

            /** Dataset keptBy */
            keptBy?: (swarm.DataHolder.$Properties[]|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a Dataset. */
        type $Shape = swarm.Dataset.$Properties;
    }

    /**
     * Properties of a Versions.
     * @deprecated Use swarm.Versions.$Properties instead.
     */
    interface IVersions extends swarm.Versions.$Properties {
    }

    /** Represents a Versions. */
    class Versions {

        /**
         * Constructs a new Versions.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Versions.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Versions swarm. */
        swarm: string;

        /** Versions ray. */
        ray: string;

        /** Versions python. */
        python: string;

        /** Versions arch. */
        arch: string;

        /** Versions driver. */
        driver: string;

        /** Versions cuda. */
        cuda: string;

        /** Versions mixedArch. */
        mixedArch: boolean;

        /** Versions hub. */
        hub: boolean;

        /** Versions dataFiles. */
        dataFiles: string;

        /** Versions images. */
        images: boolean;

        /** Versions libc. */
        libc: string;

        /** Versions pythons. */
        pythons: string[];

        /** Versions features. */
        features: string[];

        /** Versions sandbox. */
        sandbox?: (string|null);

        /** Versions lacks. */
        lacks?: (string|null);

        /**
         * Encodes the specified Versions message. Does not implicitly {@link swarm.Versions.verify|verify} messages.
         * @param message Versions message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Versions.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a Versions message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Versions & swarm.Versions.$Shape} Versions
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Versions & swarm.Versions.$Shape;

        /**
         * Creates a plain object from a Versions message. Also converts values to other types if specified.
         * @param message Versions
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Versions, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Versions to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Versions {

        /** Properties of a Versions. */
        interface $Properties {

            /** Versions swarm */
            swarm?: (string|null);

            /** Versions ray */
            ray?: (string|null);

            /** Versions python */
            python?: (string|null);

            /** Versions arch */
            arch?: (string|null);

            /** Versions driver */
            driver?: (string|null);

            /** Versions cuda */
            cuda?: (string|null);

            /** Versions mixedArch */
            mixedArch?: (boolean|null);

            /** Versions hub */
            hub?: (boolean|null);

            /** Versions dataFiles */
            dataFiles?: (string|null);

            /** Versions images */
            images?: (boolean|null);

            /** Versions libc */
            libc?: (string|null);

            /** Versions pythons */
            pythons?: (string[]|null);

            /** Versions features */
            features?: (string[]|null);

            /** Versions sandbox */
            sandbox?: (string|null);

            /** Versions lacks */
            lacks?: (string|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a Versions. */
        type $Shape = swarm.Versions.$Properties;
    }

    /**
     * Properties of a ResourceAdvert.
     * @deprecated Use swarm.ResourceAdvert.$Properties instead.
     */
    interface IResourceAdvert extends swarm.ResourceAdvert.$Properties {
    }

    /** Represents a ResourceAdvert. */
    class ResourceAdvert {

        /**
         * Constructs a new ResourceAdvert.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.ResourceAdvert.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** ResourceAdvert seq. */
        seq: number;

        /** ResourceAdvert name. */
        name: string;

        /** ResourceAdvert region. */
        region: string;

        /** ResourceAdvert units. */
        units: swarm.UnitOffer.$Properties[];

        /** ResourceAdvert freeUnits. */
        freeUnits: number;

        /** ResourceAdvert diskMib. */
        diskMib: number;

        /** ResourceAdvert priceMicroPerGpuHour. */
        priceMicroPerGpuHour: number;

        /** ResourceAdvert versions. */
        versions?: (swarm.Versions.$Properties|null);

        /** ResourceAdvert addrs. */
        addrs: string[];

        /** ResourceAdvert ttlMs. */
        ttlMs: number;

        /** ResourceAdvert notes. */
        notes: { [k: string]: string };

        /** ResourceAdvert payment. */
        payment?: (swarm.Payment.$Properties|null);

        /**
         * Encodes the specified ResourceAdvert message. Does not implicitly {@link swarm.ResourceAdvert.verify|verify} messages.
         * @param message ResourceAdvert message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.ResourceAdvert.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a ResourceAdvert message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.ResourceAdvert & swarm.ResourceAdvert.$Shape} ResourceAdvert
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.ResourceAdvert & swarm.ResourceAdvert.$Shape;

        /**
         * Creates a plain object from a ResourceAdvert message. Also converts values to other types if specified.
         * @param message ResourceAdvert
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.ResourceAdvert, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this ResourceAdvert to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace ResourceAdvert {

        /** Properties of a ResourceAdvert. */
        interface $Properties {

            /** ResourceAdvert seq */
            seq?: (number|null);

            /** ResourceAdvert name */
            name?: (string|null);

            /** ResourceAdvert region */
            region?: (string|null);

            /** ResourceAdvert units */
            units?: (swarm.UnitOffer.$Properties[]|null);

            /** ResourceAdvert freeUnits */
            freeUnits?: (number|null);

            /** ResourceAdvert diskMib */
            diskMib?: (number|null);

            /** ResourceAdvert priceMicroPerGpuHour */
            priceMicroPerGpuHour?: (number|null);

            /** ResourceAdvert versions */
            versions?: (swarm.Versions.$Properties|null);

            /** ResourceAdvert addrs */
            addrs?: (string[]|null);

            /** ResourceAdvert ttlMs */
            ttlMs?: (number|null);

            /** ResourceAdvert notes */
            notes?: ({ [k: string]: string }|null);

            /** ResourceAdvert payment */
            payment?: (swarm.Payment.$Properties|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a ResourceAdvert. */
        type $Shape = swarm.ResourceAdvert.$Properties;
    }

    /**
     * Properties of a JobOffer.
     * @deprecated Use swarm.JobOffer.$Properties instead.
     */
    interface IJobOffer extends swarm.JobOffer.$Properties {
    }

    /** Represents a JobOffer. */
    class JobOffer {

        /**
         * Constructs a new JobOffer.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.JobOffer.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** JobOffer job. */
        job: string;

        /** JobOffer attempt. */
        attempt: number;

        /** JobOffer name. */
        name: string;

        /** JobOffer needs. */
        needs?: (swarm.Requirements.$Properties|null);

        /** JobOffer addrs. */
        addrs: string[];

        /** JobOffer trace. */
        trace: string;

        /** JobOffer oneIn. */
        oneIn: number;

        /** JobOffer waits. */
        waits: boolean;

        /** JobOffer introduceAt. */
        introduceAt: string[];

        /** JobOffer asksPrice. */
        asksPrice?: (boolean|null);

        /** JobOffer isInquiry. */
        isInquiry?: (boolean|null);

        /** JobOffer turn. */
        turn?: (swarm.Turn.$Properties|null);

        /**
         * Encodes the specified JobOffer message. Does not implicitly {@link swarm.JobOffer.verify|verify} messages.
         * @param message JobOffer message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.JobOffer.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a JobOffer message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.JobOffer & swarm.JobOffer.$Shape} JobOffer
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.JobOffer & swarm.JobOffer.$Shape;

        /**
         * Creates a plain object from a JobOffer message. Also converts values to other types if specified.
         * @param message JobOffer
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.JobOffer, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this JobOffer to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace JobOffer {

        /** Properties of a JobOffer. */
        interface $Properties {

            /** JobOffer job */
            job?: (string|null);

            /** JobOffer attempt */
            attempt?: (number|null);

            /** JobOffer name */
            name?: (string|null);

            /** JobOffer needs */
            needs?: (swarm.Requirements.$Properties|null);

            /** JobOffer addrs */
            addrs?: (string[]|null);

            /** JobOffer trace */
            trace?: (string|null);

            /** JobOffer oneIn */
            oneIn?: (number|null);

            /** JobOffer waits */
            waits?: (boolean|null);

            /** JobOffer introduceAt */
            introduceAt?: (string[]|null);

            /** JobOffer asksPrice */
            asksPrice?: (boolean|null);

            /** JobOffer isInquiry */
            isInquiry?: (boolean|null);

            /** JobOffer turn */
            turn?: (swarm.Turn.$Properties|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a JobOffer. */
        type $Shape = swarm.JobOffer.$Properties;
    }

    /**
     * Properties of a Turn.
     * @deprecated Use swarm.Turn.$Properties instead.
     */
    interface ITurn extends swarm.Turn.$Properties {
    }

    /** Represents a Turn. */
    class Turn {

        /**
         * Constructs a new Turn.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Turn.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Turn queuedAt. */
        queuedAt: number;

        /** Turn sinceAt. */
        sinceAt: number;

        /** Turn inUse. */
        inUse: number;

        /** Turn claimInMs. */
        claimInMs?: (number|null);

        /** Turn adds. */
        adds?: (number|null);

        /**
         * Encodes the specified Turn message. Does not implicitly {@link swarm.Turn.verify|verify} messages.
         * @param message Turn message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Turn.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a Turn message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Turn & swarm.Turn.$Shape} Turn
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Turn & swarm.Turn.$Shape;

        /**
         * Creates a plain object from a Turn message. Also converts values to other types if specified.
         * @param message Turn
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Turn, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Turn to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Turn {

        /** Properties of a Turn. */
        interface $Properties {

            /** Turn queuedAt */
            queuedAt?: (number|null);

            /** Turn sinceAt */
            sinceAt?: (number|null);

            /** Turn inUse */
            inUse?: (number|null);

            /** Turn claimInMs */
            claimInMs?: (number|null);

            /** Turn adds */
            adds?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a Turn. */
        type $Shape = swarm.Turn.$Properties;
    }

    /**
     * Properties of a GpusInUse.
     * @deprecated Use swarm.GpusInUse.$Properties instead.
     */
    interface IGpusInUse extends swarm.GpusInUse.$Properties {
    }

    /** Represents a GpusInUse. */
    class GpusInUse {

        /**
         * Constructs a new GpusInUse.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.GpusInUse.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** GpusInUse gpus. */
        gpus: number;

        /**
         * Encodes the specified GpusInUse message. Does not implicitly {@link swarm.GpusInUse.verify|verify} messages.
         * @param message GpusInUse message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.GpusInUse.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a GpusInUse message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.GpusInUse & swarm.GpusInUse.$Shape} GpusInUse
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.GpusInUse & swarm.GpusInUse.$Shape;

        /**
         * Creates a plain object from a GpusInUse message. Also converts values to other types if specified.
         * @param message GpusInUse
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.GpusInUse, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this GpusInUse to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace GpusInUse {

        /** Properties of a GpusInUse. */
        interface $Properties {

            /** GpusInUse gpus */
            gpus?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a GpusInUse. */
        type $Shape = swarm.GpusInUse.$Properties;
    }

    /**
     * Properties of a HeldVolume.
     * @deprecated Use swarm.HeldVolume.$Properties instead.
     */
    interface IHeldVolume extends swarm.HeldVolume.$Properties {
    }

    /** Represents a HeldVolume. */
    class HeldVolume {

        /**
         * Constructs a new HeldVolume.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.HeldVolume.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** HeldVolume name. */
        name: string;

        /** HeldVolume sizeBytes. */
        sizeBytes: number;

        /**
         * Encodes the specified HeldVolume message. Does not implicitly {@link swarm.HeldVolume.verify|verify} messages.
         * @param message HeldVolume message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.HeldVolume.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a HeldVolume message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.HeldVolume & swarm.HeldVolume.$Shape} HeldVolume
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.HeldVolume & swarm.HeldVolume.$Shape;

        /**
         * Creates a plain object from a HeldVolume message. Also converts values to other types if specified.
         * @param message HeldVolume
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.HeldVolume, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this HeldVolume to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace HeldVolume {

        /** Properties of a HeldVolume. */
        interface $Properties {

            /** HeldVolume name */
            name?: (string|null);

            /** HeldVolume sizeBytes */
            sizeBytes?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a HeldVolume. */
        type $Shape = swarm.HeldVolume.$Properties;
    }

    /**
     * Properties of an AbsencePolicy.
     * @deprecated Use swarm.AbsencePolicy.$Properties instead.
     */
    interface IAbsencePolicy extends swarm.AbsencePolicy.$Properties {
    }

    /** Represents an AbsencePolicy. */
    class AbsencePolicy {

        /**
         * Constructs a new AbsencePolicy.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.AbsencePolicy.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** AbsencePolicy knowsRequester. */
        knowsRequester: boolean;

        /** AbsencePolicy maxMs. */
        maxMs: number;

        /**
         * Encodes the specified AbsencePolicy message. Does not implicitly {@link swarm.AbsencePolicy.verify|verify} messages.
         * @param message AbsencePolicy message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.AbsencePolicy.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes an AbsencePolicy message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.AbsencePolicy & swarm.AbsencePolicy.$Shape} AbsencePolicy
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.AbsencePolicy & swarm.AbsencePolicy.$Shape;

        /**
         * Creates a plain object from an AbsencePolicy message. Also converts values to other types if specified.
         * @param message AbsencePolicy
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.AbsencePolicy, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this AbsencePolicy to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace AbsencePolicy {

        /** Properties of an AbsencePolicy. */
        interface $Properties {

            /** AbsencePolicy knowsRequester */
            knowsRequester?: (boolean|null);

            /** AbsencePolicy maxMs */
            maxMs?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of an AbsencePolicy. */
        type $Shape = swarm.AbsencePolicy.$Properties;
    }

    /**
     * Properties of a GpuCount.
     * @deprecated Use swarm.GpuCount.$Properties instead.
     */
    interface IGpuCount extends swarm.GpuCount.$Properties {
    }

    /** Represents a GpuCount. */
    class GpuCount {

        /**
         * Constructs a new GpuCount.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.GpuCount.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** GpuCount count. */
        count: number;

        /** GpuCount isFree. */
        isFree: boolean;

        /** GpuCount startsInMs. */
        startsInMs?: (number|null);

        /**
         * Encodes the specified GpuCount message. Does not implicitly {@link swarm.GpuCount.verify|verify} messages.
         * @param message GpuCount message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.GpuCount.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a GpuCount message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.GpuCount & swarm.GpuCount.$Shape} GpuCount
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.GpuCount & swarm.GpuCount.$Shape;

        /**
         * Creates a plain object from a GpuCount message. Also converts values to other types if specified.
         * @param message GpuCount
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.GpuCount, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this GpuCount to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace GpuCount {

        /** Properties of a GpuCount. */
        interface $Properties {

            /** GpuCount count */
            count?: (number|null);

            /** GpuCount isFree */
            isFree?: (boolean|null);

            /** GpuCount startsInMs */
            startsInMs?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a GpuCount. */
        type $Shape = swarm.GpuCount.$Properties;
    }

    /**
     * Properties of a Queued.
     * @deprecated Use swarm.Queued.$Properties instead.
     */
    interface IQueued extends swarm.Queued.$Properties {
    }

    /** Represents a Queued. */
    class Queued {

        /**
         * Constructs a new Queued.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Queued.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Queued line. */
        line?: (number|null);

        /** Queued queue. */
        queue?: (swarm.QueuePlace.$Properties|null);

        /**
         * Encodes the specified Queued message. Does not implicitly {@link swarm.Queued.verify|verify} messages.
         * @param message Queued message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Queued.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a Queued message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Queued & swarm.Queued.$Shape} Queued
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Queued & swarm.Queued.$Shape;

        /**
         * Creates a plain object from a Queued message. Also converts values to other types if specified.
         * @param message Queued
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Queued, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Queued to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Queued {

        /** Properties of a Queued. */
        interface $Properties {

            /** Queued line */
            line?: (number|null);

            /** Queued queue */
            queue?: (swarm.QueuePlace.$Properties|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a Queued. */
        type $Shape = swarm.Queued.$Properties;
    }

    /**
     * Properties of a Bid.
     * @deprecated Use swarm.Bid.$Properties instead.
     */
    interface IBid extends swarm.Bid.$Properties {
    }

    /** Represents a Bid. */
    class Bid {

        /**
         * Constructs a new Bid.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Bid.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Bid job. */
        job: string;

        /** Bid attempt. */
        attempt: number;

        /** Bid units. */
        units: swarm.UnitOffer.$Properties[];

        /** Bid priceMicroPerGpuHour. */
        priceMicroPerGpuHour: number;

        /** Bid startWaitMs. */
        startWaitMs: number;

        /** Bid transferBytesPerSecond. */
        transferBytesPerSecond: number;

        /** Bid validMs. */
        validMs: number;

        /** Bid name. */
        name: string;

        /** Bid region. */
        region: string;

        /** Bid versions. */
        versions?: (swarm.Versions.$Properties|null);

        /** Bid addrs. */
        addrs: string[];

        /** Bid udp. */
        udp: string;

        /** Bid relays. */
        relays: number;

        /** Bid speeds. */
        speeds: Uint8Array[];

        /** Bid imageBytes. */
        imageBytes: number;

        /** Bid volumes. */
        volumes: swarm.HeldVolume.$Properties[];

        /** Bid heldArchiveBytes. */
        heldArchiveBytes?: (number|null);

        /** Bid dataRoomMib. */
        dataRoomMib?: (number|null);

        /** Bid largerGpuBusy. */
        largerGpuBusy?: (boolean|null);

        /** Bid gpusLeft. */
        gpusLeft?: (number|null);

        /** Bid gpuCounts. */
        gpuCounts: swarm.GpuCount.$Properties[];

        /** Bid queued. */
        queued?: (swarm.Queued.$Properties|null);

        /** Bid absence. */
        absence?: (swarm.AbsencePolicy.$Properties|null);

        /** Bid payment. */
        payment?: (swarm.Payment.$Properties|null);

        /**
         * Encodes the specified Bid message. Does not implicitly {@link swarm.Bid.verify|verify} messages.
         * @param message Bid message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Bid.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a Bid message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Bid & swarm.Bid.$Shape} Bid
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Bid & swarm.Bid.$Shape;

        /**
         * Creates a plain object from a Bid message. Also converts values to other types if specified.
         * @param message Bid
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Bid, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Bid to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Bid {

        /** Properties of a Bid. */
        interface $Properties {

            /** Bid job */
            job?: (string|null);

            /** Bid attempt */
            attempt?: (number|null);

            /** Bid units */
            units?: (swarm.UnitOffer.$Properties[]|null);

            /** Bid priceMicroPerGpuHour */
            priceMicroPerGpuHour?: (number|null);

            /** Bid startWaitMs */
            startWaitMs?: (number|null);

            /** Bid transferBytesPerSecond */
            transferBytesPerSecond?: (number|null);

            /** Bid validMs */
            validMs?: (number|null);

            /** Bid name */
            name?: (string|null);

            /** Bid region */
            region?: (string|null);

            /** Bid versions */
            versions?: (swarm.Versions.$Properties|null);

            /** Bid addrs */
            addrs?: (string[]|null);

            /** Bid udp */
            udp?: (string|null);

            /** Bid relays */
            relays?: (number|null);

            /** Bid speeds */
            speeds?: (Uint8Array[]|null);

            /** Bid imageBytes */
            imageBytes?: (number|null);

            /** Bid volumes */
            volumes?: (swarm.HeldVolume.$Properties[]|null);

            /** Bid heldArchiveBytes */
            heldArchiveBytes?: (number|null);

            /** Bid dataRoomMib */
            dataRoomMib?: (number|null);

            /** Bid largerGpuBusy */
            largerGpuBusy?: (boolean|null);

            /** Bid gpusLeft */
            gpusLeft?: (number|null);

            /** Bid gpuCounts */
            gpuCounts?: (swarm.GpuCount.$Properties[]|null);

            /** Bid queued */
            queued?: (swarm.Queued.$Properties|null);

            /** Bid absence */
            absence?: (swarm.AbsencePolicy.$Properties|null);

            /** Bid payment */
            payment?: (swarm.Payment.$Properties|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a Bid. */
        type $Shape = swarm.Bid.$Properties;
    }

    /**
     * Properties of a PoolStatus.
     * @deprecated Use swarm.PoolStatus.$Properties instead.
     */
    interface IPoolStatus extends swarm.PoolStatus.$Properties {
    }

    /** Represents a PoolStatus. */
    class PoolStatus {

        /**
         * Constructs a new PoolStatus.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.PoolStatus.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** PoolStatus job. */
        job: string;

        /** PoolStatus attempt. */
        attempt: number;

        /** PoolStatus idle. */
        idle: string[];

        /** PoolStatus busy. */
        busy: string[];

        /** PoolStatus room. */
        room: number;

        /** PoolStatus expectedMs. */
        expectedMs: number;

        /** PoolStatus timeoutMs. */
        timeoutMs: number;

        /** PoolStatus pending. */
        pending: string;

        /** PoolStatus problem. */
        problem: string;

        /** PoolStatus price. */
        price?: (swarm.Price.$Properties|null);

        /**
         * Encodes the specified PoolStatus message. Does not implicitly {@link swarm.PoolStatus.verify|verify} messages.
         * @param message PoolStatus message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.PoolStatus.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a PoolStatus message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.PoolStatus & swarm.PoolStatus.$Shape} PoolStatus
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.PoolStatus & swarm.PoolStatus.$Shape;

        /**
         * Creates a plain object from a PoolStatus message. Also converts values to other types if specified.
         * @param message PoolStatus
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.PoolStatus, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this PoolStatus to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace PoolStatus {

        /** Properties of a PoolStatus. */
        interface $Properties {

            /** PoolStatus job */
            job?: (string|null);

            /** PoolStatus attempt */
            attempt?: (number|null);

            /** PoolStatus idle */
            idle?: (string[]|null);

            /** PoolStatus busy */
            busy?: (string[]|null);

            /** PoolStatus room */
            room?: (number|null);

            /** PoolStatus expectedMs */
            expectedMs?: (number|null);

            /** PoolStatus timeoutMs */
            timeoutMs?: (number|null);

            /** PoolStatus pending */
            pending?: (string|null);

            /** PoolStatus problem */
            problem?: (string|null);

            /** PoolStatus price */
            price?: (swarm.Price.$Properties|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a PoolStatus. */
        type $Shape = swarm.PoolStatus.$Properties;
    }

    /**
     * Properties of a PoolDemand.
     * @deprecated Use swarm.PoolDemand.$Properties instead.
     */
    interface IPoolDemand extends swarm.PoolDemand.$Properties {
    }

    /** Represents a PoolDemand. */
    class PoolDemand {

        /**
         * Constructs a new PoolDemand.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.PoolDemand.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** PoolDemand job. */
        job: string;

        /** PoolDemand attempt. */
        attempt: number;

        /** PoolDemand trace. */
        trace: string;

        /** PoolDemand needs. */
        needs?: (swarm.Requirements.$Properties|null);

        /** PoolDemand providers. */
        providers: number;

        /** PoolDemand expiring. */
        expiring: string[];

        /**
         * Encodes the specified PoolDemand message. Does not implicitly {@link swarm.PoolDemand.verify|verify} messages.
         * @param message PoolDemand message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.PoolDemand.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a PoolDemand message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.PoolDemand & swarm.PoolDemand.$Shape} PoolDemand
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.PoolDemand & swarm.PoolDemand.$Shape;

        /**
         * Creates a plain object from a PoolDemand message. Also converts values to other types if specified.
         * @param message PoolDemand
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.PoolDemand, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this PoolDemand to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace PoolDemand {

        /** Properties of a PoolDemand. */
        interface $Properties {

            /** PoolDemand job */
            job?: (string|null);

            /** PoolDemand attempt */
            attempt?: (number|null);

            /** PoolDemand trace */
            trace?: (string|null);

            /** PoolDemand needs */
            needs?: (swarm.Requirements.$Properties|null);

            /** PoolDemand providers */
            providers?: (number|null);

            /** PoolDemand expiring */
            expiring?: (string[]|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a PoolDemand. */
        type $Shape = swarm.PoolDemand.$Properties;
    }

    /**
     * Properties of a Refusal.
     * @deprecated Use swarm.Refusal.$Properties instead.
     */
    interface IRefusal extends swarm.Refusal.$Properties {
    }

    /** Represents a Refusal. */
    class Refusal {

        /**
         * Constructs a new Refusal.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Refusal.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Refusal job. */
        job: string;

        /** Refusal attempt. */
        attempt: number;

        /** Refusal of. */
        of: string;

        /** Refusal code. */
        code: string;

        /** Refusal field. */
        field: string;

        /** Refusal asked. */
        asked: string;

        /** Refusal have. */
        have: string;

        /** Refusal retryAfterMs. */
        retryAfterMs: number;

        /** Refusal final. */
        final: boolean;

        /** Refusal line. */
        line: number;

        /** Refusal closure. */
        closure?: (swarm.Closure.$Properties|null);

        /** Refusal price. */
        price?: (swarm.Price.$Properties|null);

        /** Refusal queue. */
        queue?: (swarm.QueuePlace.$Properties|null);

        /** Refusal startsInMs. */
        startsInMs?: (number|null);

        /** Refusal backfillMs. */
        backfillMs?: (number|null);

        /** Refusal gpuCounts. */
        gpuCounts: swarm.GpuCount.$Properties[];

        /**
         * Encodes the specified Refusal message. Does not implicitly {@link swarm.Refusal.verify|verify} messages.
         * @param message Refusal message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Refusal.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a Refusal message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Refusal & swarm.Refusal.$Shape} Refusal
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Refusal & swarm.Refusal.$Shape;

        /**
         * Creates a plain object from a Refusal message. Also converts values to other types if specified.
         * @param message Refusal
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Refusal, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Refusal to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Refusal {

        /** Properties of a Refusal. */
        interface $Properties {

            /** Refusal job */
            job?: (string|null);

            /** Refusal attempt */
            attempt?: (number|null);

            /** Refusal of */
            of?: (string|null);

            /** Refusal code */
            code?: (string|null);

            /** Refusal field */
            field?: (string|null);

            /** Refusal asked */
            asked?: (string|null);

            /** Refusal have */
            have?: (string|null);

            /** Refusal retryAfterMs */
            retryAfterMs?: (number|null);

            /** Refusal final */
            final?: (boolean|null);

            /** Refusal line */
            line?: (number|null);

            /** Refusal closure */
            closure?: (swarm.Closure.$Properties|null);

            /** Refusal price */
            price?: (swarm.Price.$Properties|null);

            /** Refusal queue */
            queue?: (swarm.QueuePlace.$Properties|null);

            /** Refusal startsInMs */
            startsInMs?: (number|null);

            /** Refusal backfillMs */
            backfillMs?: (number|null);

            /** Refusal gpuCounts */
            gpuCounts?: (swarm.GpuCount.$Properties[]|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a Refusal. */
        type $Shape = swarm.Refusal.$Properties;
    }

    /**
     * Properties of a QueuePlace.
     * @deprecated Use swarm.QueuePlace.$Properties instead.
     */
    interface IQueuePlace extends swarm.QueuePlace.$Properties {
    }

    /** Represents a QueuePlace. */
    class QueuePlace {

        /**
         * Constructs a new QueuePlace.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.QueuePlace.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** QueuePlace jobs. */
        jobs: number;

        /** QueuePlace place. */
        place?: (number|null);

        /** QueuePlace gpuLimit. */
        gpuLimit?: (number|null);

        /**
         * Encodes the specified QueuePlace message. Does not implicitly {@link swarm.QueuePlace.verify|verify} messages.
         * @param message QueuePlace message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.QueuePlace.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a QueuePlace message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.QueuePlace & swarm.QueuePlace.$Shape} QueuePlace
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.QueuePlace & swarm.QueuePlace.$Shape;

        /**
         * Creates a plain object from a QueuePlace message. Also converts values to other types if specified.
         * @param message QueuePlace
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.QueuePlace, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this QueuePlace to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace QueuePlace {

        /** Properties of a QueuePlace. */
        interface $Properties {

            /** QueuePlace jobs */
            jobs?: (number|null);

            /** QueuePlace place */
            place?: (number|null);

            /** QueuePlace gpuLimit */
            gpuLimit?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a QueuePlace. */
        type $Shape = swarm.QueuePlace.$Properties;
    }

    /**
     * Properties of a Closure.
     * @deprecated Use swarm.Closure.$Properties instead.
     */
    interface IClosure extends swarm.Closure.$Properties {
    }

    /** Represents a Closure. */
    class Closure {

        /**
         * Constructs a new Closure.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Closure.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Closure isPaused. */
        isPaused: boolean;

        /** Closure opensAt. */
        opensAt?: (number|null);

        /**
         * Encodes the specified Closure message. Does not implicitly {@link swarm.Closure.verify|verify} messages.
         * @param message Closure message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Closure.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a Closure message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Closure & swarm.Closure.$Shape} Closure
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Closure & swarm.Closure.$Shape;

        /**
         * Creates a plain object from a Closure message. Also converts values to other types if specified.
         * @param message Closure
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Closure, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Closure to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Closure {

        /** Properties of a Closure. */
        interface $Properties {

            /** Closure isPaused */
            isPaused?: (boolean|null);

            /** Closure opensAt */
            opensAt?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a Closure. */
        type $Shape = swarm.Closure.$Properties;
    }

    /**
     * Properties of a Price.
     * @deprecated Use swarm.Price.$Properties instead.
     */
    interface IPrice extends swarm.Price.$Properties {
    }

    /** Represents a Price. */
    class Price {

        /**
         * Constructs a new Price.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Price.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Price priceMicroPerGpuHour. */
        priceMicroPerGpuHour: number;

        /** Price payment. */
        payment?: (swarm.Payment.$Properties|null);

        /**
         * Encodes the specified Price message. Does not implicitly {@link swarm.Price.verify|verify} messages.
         * @param message Price message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Price.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a Price message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Price & swarm.Price.$Shape} Price
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Price & swarm.Price.$Shape;

        /**
         * Creates a plain object from a Price message. Also converts values to other types if specified.
         * @param message Price
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Price, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Price to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Price {

        /** Properties of a Price. */
        interface $Properties {

            /** Price priceMicroPerGpuHour */
            priceMicroPerGpuHour?: (number|null);

            /** Price payment */
            payment?: (swarm.Payment.$Properties|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a Price. */
        type $Shape = swarm.Price.$Properties;
    }

    /**
     * Properties of an Introduction.
     * @deprecated Use swarm.Introduction.$Properties instead.
     */
    interface IIntroduction extends swarm.Introduction.$Properties {
    }

    /** Represents an Introduction. */
    class Introduction {

        /**
         * Constructs a new Introduction.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Introduction.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Introduction job. */
        job: string;

        /** Introduction attempt. */
        attempt: number;

        /** Introduction to. */
        to: string;

        /** Introduction at. */
        at: string;

        /** Introduction unitMs. */
        unitMs: number;

        /** Introduction expiresAt. */
        expiresAt: number;

        /**
         * Encodes the specified Introduction message. Does not implicitly {@link swarm.Introduction.verify|verify} messages.
         * @param message Introduction message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Introduction.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes an Introduction message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Introduction & swarm.Introduction.$Shape} Introduction
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Introduction & swarm.Introduction.$Shape;

        /**
         * Creates a plain object from an Introduction message. Also converts values to other types if specified.
         * @param message Introduction
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Introduction, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Introduction to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Introduction {

        /** Properties of an Introduction. */
        interface $Properties {

            /** Introduction job */
            job?: (string|null);

            /** Introduction attempt */
            attempt?: (number|null);

            /** Introduction to */
            to?: (string|null);

            /** Introduction at */
            at?: (string|null);

            /** Introduction unitMs */
            unitMs?: (number|null);

            /** Introduction expiresAt */
            expiresAt?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of an Introduction. */
        type $Shape = swarm.Introduction.$Properties;
    }

    /**
     * Properties of an IntroductionShown.
     * @deprecated Use swarm.IntroductionShown.$Properties instead.
     */
    interface IIntroductionShown extends swarm.IntroductionShown.$Properties {
    }

    /** Represents an IntroductionShown. */
    class IntroductionShown {

        /**
         * Constructs a new IntroductionShown.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.IntroductionShown.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** IntroductionShown job. */
        job: string;

        /** IntroductionShown attempt. */
        attempt: number;

        /** IntroductionShown introduction. */
        introduction: Uint8Array;

        /**
         * Encodes the specified IntroductionShown message. Does not implicitly {@link swarm.IntroductionShown.verify|verify} messages.
         * @param message IntroductionShown message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.IntroductionShown.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes an IntroductionShown message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.IntroductionShown & swarm.IntroductionShown.$Shape} IntroductionShown
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.IntroductionShown & swarm.IntroductionShown.$Shape;

        /**
         * Creates a plain object from an IntroductionShown message. Also converts values to other types if specified.
         * @param message IntroductionShown
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.IntroductionShown, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this IntroductionShown to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace IntroductionShown {

        /** Properties of an IntroductionShown. */
        interface $Properties {

            /** IntroductionShown job */
            job?: (string|null);

            /** IntroductionShown attempt */
            attempt?: (number|null);

            /** IntroductionShown introduction */
            introduction?: (Uint8Array|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of an IntroductionShown. */
        type $Shape = swarm.IntroductionShown.$Properties;
    }

    /**
     * Properties of an IntroductionUsed.
     * @deprecated Use swarm.IntroductionUsed.$Properties instead.
     */
    interface IIntroductionUsed extends swarm.IntroductionUsed.$Properties {
    }

    /** Represents an IntroductionUsed. */
    class IntroductionUsed {

        /**
         * Constructs a new IntroductionUsed.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.IntroductionUsed.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** IntroductionUsed job. */
        job: string;

        /** IntroductionUsed attempt. */
        attempt: number;

        /** IntroductionUsed to. */
        to: string;

        /** IntroductionUsed usedMs. */
        usedMs: number;

        /** IntroductionUsed receipt. */
        receipt: Uint8Array;

        /**
         * Encodes the specified IntroductionUsed message. Does not implicitly {@link swarm.IntroductionUsed.verify|verify} messages.
         * @param message IntroductionUsed message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.IntroductionUsed.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes an IntroductionUsed message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.IntroductionUsed & swarm.IntroductionUsed.$Shape} IntroductionUsed
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.IntroductionUsed & swarm.IntroductionUsed.$Shape;

        /**
         * Creates a plain object from an IntroductionUsed message. Also converts values to other types if specified.
         * @param message IntroductionUsed
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.IntroductionUsed, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this IntroductionUsed to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace IntroductionUsed {

        /** Properties of an IntroductionUsed. */
        interface $Properties {

            /** IntroductionUsed job */
            job?: (string|null);

            /** IntroductionUsed attempt */
            attempt?: (number|null);

            /** IntroductionUsed to */
            to?: (string|null);

            /** IntroductionUsed usedMs */
            usedMs?: (number|null);

            /** IntroductionUsed receipt */
            receipt?: (Uint8Array|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of an IntroductionUsed. */
        type $Shape = swarm.IntroductionUsed.$Properties;
    }

    /**
     * Properties of a Free.
     * @deprecated Use swarm.Free.$Properties instead.
     */
    interface IFree extends swarm.Free.$Properties {
    }

    /** Represents a Free. */
    class Free {

        /**
         * Constructs a new Free.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Free.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Free job. */
        job: string;

        /** Free attempt. */
        attempt: number;

        /**
         * Encodes the specified Free message. Does not implicitly {@link swarm.Free.verify|verify} messages.
         * @param message Free message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Free.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a Free message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Free & swarm.Free.$Shape} Free
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Free & swarm.Free.$Shape;

        /**
         * Creates a plain object from a Free message. Also converts values to other types if specified.
         * @param message Free
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Free, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Free to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Free {

        /** Properties of a Free. */
        interface $Properties {

            /** Free job */
            job?: (string|null);

            /** Free attempt */
            attempt?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a Free. */
        type $Shape = swarm.Free.$Properties;
    }

    /**
     * Properties of an Award.
     * @deprecated Use swarm.Award.$Properties instead.
     */
    interface IAward extends swarm.Award.$Properties {
    }

    /** Represents an Award. */
    class Award {

        /**
         * Constructs a new Award.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Award.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Award job. */
        job: string;

        /** Award attempt. */
        attempt: number;

        /** Award name. */
        name: string;

        /** Award needs. */
        needs?: (swarm.Requirements.$Properties|null);

        /** Award priceMicroPerGpuHour. */
        priceMicroPerGpuHour: number;

        /** Award archive. */
        archive?: (swarm.Blob.$Properties|null);

        /** Award trace. */
        trace: string;

        /** Award round. */
        round?: (number|null);

        /** Award payment. */
        payment?: (swarm.Payment.$Properties|null);

        /** Award payer. */
        payer?: (string|null);

        /** Award groupList. */
        groupList?: (string|null);

        /** Award wouldHold. */
        wouldHold?: (number|null);

        /**
         * Encodes the specified Award message. Does not implicitly {@link swarm.Award.verify|verify} messages.
         * @param message Award message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Award.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes an Award message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Award & swarm.Award.$Shape} Award
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Award & swarm.Award.$Shape;

        /**
         * Creates a plain object from an Award message. Also converts values to other types if specified.
         * @param message Award
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Award, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Award to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Award {

        /** Properties of an Award. */
        interface $Properties {

            /** Award job */
            job?: (string|null);

            /** Award attempt */
            attempt?: (number|null);

            /** Award name */
            name?: (string|null);

            /** Award needs */
            needs?: (swarm.Requirements.$Properties|null);

            /** Award priceMicroPerGpuHour */
            priceMicroPerGpuHour?: (number|null);

            /** Award archive */
            archive?: (swarm.Blob.$Properties|null);

            /** Award trace */
            trace?: (string|null);

            /** Award round */
            round?: (number|null);

            /** Award payment */
            payment?: (swarm.Payment.$Properties|null);

            /** Award payer */
            payer?: (string|null);

            /** Award groupList */
            groupList?: (string|null);

            /** Award wouldHold */
            wouldHold?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of an Award. */
        type $Shape = swarm.Award.$Properties;
    }

    /**
     * Properties of a LeaseGrant.
     * @deprecated Use swarm.LeaseGrant.$Properties instead.
     */
    interface ILeaseGrant extends swarm.LeaseGrant.$Properties {
    }

    /** Represents a LeaseGrant. */
    class LeaseGrant {

        /**
         * Constructs a new LeaseGrant.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.LeaseGrant.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** LeaseGrant job. */
        job: string;

        /** LeaseGrant attempt. */
        attempt: number;

        /** LeaseGrant requester. */
        requester: string;

        /** LeaseGrant units. */
        units: swarm.UnitOffer.$Properties[];

        /** LeaseGrant epoch. */
        epoch: number;

        /** LeaseGrant holdTtlMs. */
        holdTtlMs: number;

        /** LeaseGrant priceMicroPerGpuHour. */
        priceMicroPerGpuHour: number;

        /** LeaseGrant versions. */
        versions?: (swarm.Versions.$Properties|null);

        /** LeaseGrant addrs. */
        addrs: string[];

        /** LeaseGrant introducedBy. */
        introducedBy: string;

        /** LeaseGrant payment. */
        payment?: (swarm.Payment.$Properties|null);

        /** LeaseGrant payee. */
        payee?: (swarm.Payee.$Properties|null);

        /** LeaseGrant voucher. */
        voucher?: (swarm.Voucher.$Properties|null);

        /** LeaseGrant absence. */
        absence?: (swarm.AbsencePolicy.$Properties|null);

        /** LeaseGrant maxTermMs. */
        maxTermMs?: (number|null);

        /**
         * Encodes the specified LeaseGrant message. Does not implicitly {@link swarm.LeaseGrant.verify|verify} messages.
         * @param message LeaseGrant message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.LeaseGrant.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a LeaseGrant message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.LeaseGrant & swarm.LeaseGrant.$Shape} LeaseGrant
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.LeaseGrant & swarm.LeaseGrant.$Shape;

        /**
         * Creates a plain object from a LeaseGrant message. Also converts values to other types if specified.
         * @param message LeaseGrant
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.LeaseGrant, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this LeaseGrant to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace LeaseGrant {

        /** Properties of a LeaseGrant. */
        interface $Properties {

            /** LeaseGrant job */
            job?: (string|null);

            /** LeaseGrant attempt */
            attempt?: (number|null);

            /** LeaseGrant requester */
            requester?: (string|null);

            /** LeaseGrant units */
            units?: (swarm.UnitOffer.$Properties[]|null);

            /** LeaseGrant epoch */
            epoch?: (number|null);

            /** LeaseGrant holdTtlMs */
            holdTtlMs?: (number|null);

            /** LeaseGrant priceMicroPerGpuHour */
            priceMicroPerGpuHour?: (number|null);

            /** LeaseGrant versions */
            versions?: (swarm.Versions.$Properties|null);

            /** LeaseGrant addrs */
            addrs?: (string[]|null);

            /** LeaseGrant introducedBy */
            introducedBy?: (string|null);

            /** LeaseGrant payment */
            payment?: (swarm.Payment.$Properties|null);

            /** LeaseGrant payee */
            payee?: (swarm.Payee.$Properties|null);

            /** LeaseGrant voucher */
            voucher?: (swarm.Voucher.$Properties|null);

            /** LeaseGrant absence */
            absence?: (swarm.AbsencePolicy.$Properties|null);

            /** LeaseGrant maxTermMs */
            maxTermMs?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a LeaseGrant. */
        type $Shape = swarm.LeaseGrant.$Properties;
    }

    /**
     * Properties of a Terms.
     * @deprecated Use swarm.Terms.$Properties instead.
     */
    interface ITerms extends swarm.Terms.$Properties {
    }

    /** Represents a Terms. */
    class Terms {

        /**
         * Constructs a new Terms.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Terms.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Terms termMs. */
        termMs: number;

        /** Terms leaseTtlMs. */
        leaseTtlMs: number;

        /** Terms renewEveryMs. */
        renewEveryMs: number;

        /** Terms orphanMs. */
        orphanMs: number;

        /** Terms phaseTimeoutMs. */
        phaseTimeoutMs: number;

        /** Terms retentionMs. */
        retentionMs: number;

        /** Terms graceMs. */
        graceMs: number;

        /** Terms holdMs. */
        holdMs: number;

        /** Terms resultBytes. */
        resultBytes: number;

        /** Terms advanceMs. */
        advanceMs?: (number|null);

        /** Terms unattended. */
        unattended?: (boolean|null);

        /** Terms outageMs. */
        outageMs?: (number|null);

        /**
         * Encodes the specified Terms message. Does not implicitly {@link swarm.Terms.verify|verify} messages.
         * @param message Terms message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Terms.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a Terms message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Terms & swarm.Terms.$Shape} Terms
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Terms & swarm.Terms.$Shape;

        /**
         * Creates a plain object from a Terms message. Also converts values to other types if specified.
         * @param message Terms
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Terms, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Terms to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Terms {

        /** Properties of a Terms. */
        interface $Properties {

            /** Terms termMs */
            termMs?: (number|null);

            /** Terms leaseTtlMs */
            leaseTtlMs?: (number|null);

            /** Terms renewEveryMs */
            renewEveryMs?: (number|null);

            /** Terms orphanMs */
            orphanMs?: (number|null);

            /** Terms phaseTimeoutMs */
            phaseTimeoutMs?: (number|null);

            /** Terms retentionMs */
            retentionMs?: (number|null);

            /** Terms graceMs */
            graceMs?: (number|null);

            /** Terms holdMs */
            holdMs?: (number|null);

            /** Terms resultBytes */
            resultBytes?: (number|null);

            /** Terms advanceMs */
            advanceMs?: (number|null);

            /** Terms unattended */
            unattended?: (boolean|null);

            /** Terms outageMs */
            outageMs?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a Terms. */
        type $Shape = swarm.Terms.$Properties;
    }

    /**
     * Properties of a Member.
     * @deprecated Use swarm.Member.$Properties instead.
     */
    interface IMember extends swarm.Member.$Properties {
    }

    /** Represents a Member. */
    class Member {

        /**
         * Constructs a new Member.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Member.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Member peer. */
        peer: string;

        /** Member index. */
        index: number;

        /** Member name. */
        name: string;

        /** Member addrs. */
        addrs: string[];

        /** Member grant. */
        grant: Uint8Array;

        /** Member replaces. */
        replaces?: (number|null);

        /**
         * Encodes the specified Member message. Does not implicitly {@link swarm.Member.verify|verify} messages.
         * @param message Member message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Member.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a Member message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Member & swarm.Member.$Shape} Member
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Member & swarm.Member.$Shape;

        /**
         * Creates a plain object from a Member message. Also converts values to other types if specified.
         * @param message Member
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Member, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Member to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Member {

        /** Properties of a Member. */
        interface $Properties {

            /** Member peer */
            peer?: (string|null);

            /** Member index */
            index?: (number|null);

            /** Member name */
            name?: (string|null);

            /** Member addrs */
            addrs?: (string[]|null);

            /** Member grant */
            grant?: (Uint8Array|null);

            /** Member replaces */
            replaces?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a Member. */
        type $Shape = swarm.Member.$Properties;
    }

    /**
     * Properties of an Amendment.
     * @deprecated Use swarm.Amendment.$Properties instead.
     */
    interface IAmendment extends swarm.Amendment.$Properties {
    }

    /** Represents an Amendment. */
    class Amendment {

        /**
         * Constructs a new Amendment.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Amendment.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Amendment revision. */
        revision: number;

        /** Amendment lost. */
        lost: swarm.Loss.$Properties[];

        /**
         * Encodes the specified Amendment message. Does not implicitly {@link swarm.Amendment.verify|verify} messages.
         * @param message Amendment message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Amendment.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes an Amendment message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Amendment & swarm.Amendment.$Shape} Amendment
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Amendment & swarm.Amendment.$Shape;

        /**
         * Creates a plain object from an Amendment message. Also converts values to other types if specified.
         * @param message Amendment
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Amendment, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Amendment to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Amendment {

        /** Properties of an Amendment. */
        interface $Properties {

            /** Amendment revision */
            revision?: (number|null);

            /** Amendment lost */
            lost?: (swarm.Loss.$Properties[]|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of an Amendment. */
        type $Shape = swarm.Amendment.$Properties;
    }

    /**
     * Properties of a CommitSplit.
     * @deprecated Use swarm.CommitSplit.$Properties instead.
     */
    interface ICommitSplit extends swarm.CommitSplit.$Properties {
    }

    /** Represents a CommitSplit. */
    class CommitSplit {

        /**
         * Constructs a new CommitSplit.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.CommitSplit.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** CommitSplit layers. */
        layers: number[];

        /** CommitSplit data. */
        data: string;

        /** CommitSplit firstHasData. */
        firstHasData: boolean;

        /**
         * Encodes the specified CommitSplit message. Does not implicitly {@link swarm.CommitSplit.verify|verify} messages.
         * @param message CommitSplit message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.CommitSplit.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a CommitSplit message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.CommitSplit & swarm.CommitSplit.$Shape} CommitSplit
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.CommitSplit & swarm.CommitSplit.$Shape;

        /**
         * Creates a plain object from a CommitSplit message. Also converts values to other types if specified.
         * @param message CommitSplit
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.CommitSplit, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this CommitSplit to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace CommitSplit {

        /** Properties of a CommitSplit. */
        interface $Properties {

            /** CommitSplit layers */
            layers?: (number[]|null);

            /** CommitSplit data */
            data?: (string|null);

            /** CommitSplit firstHasData */
            firstHasData?: (boolean|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a CommitSplit. */
        type $Shape = swarm.CommitSplit.$Properties;
    }

    /**
     * Properties of a Commit.
     * @deprecated Use swarm.Commit.$Properties instead.
     */
    interface ICommit extends swarm.Commit.$Properties {
    }

    /** Represents a Commit. */
    class Commit {

        /**
         * Constructs a new Commit.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Commit.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Commit job. */
        job: string;

        /** Commit attempt. */
        attempt: number;

        /** Commit name. */
        name: string;

        /** Commit members. */
        members: swarm.Member.$Properties[];

        /** Commit head. */
        head: string;

        /** Commit driver. */
        driver: string;

        /** Commit delegates. */
        delegates: string[];

        /** Commit terms. */
        terms?: (swarm.Terms.$Properties|null);

        /** Commit command. */
        command: string[];

        /** Commit archive. */
        archive?: (swarm.Blob.$Properties|null);

        /** Commit trace. */
        trace: string;

        /** Commit requirements. */
        requirements?: (swarm.Blob.$Properties|null);

        /** Commit perNode. */
        perNode: boolean;

        /** Commit egress. */
        egress: string;

        /** Commit minNodes. */
        minNodes: number;

        /** Commit data. */
        data: swarm.Dataset.$Properties[];

        /** Commit storage. */
        storage: string[];

        /** Commit image. */
        image?: (swarm.Dataset.$Properties|null);

        /** Commit relayCommit. */
        relayCommit?: (Uint8Array|null);

        /** Commit amendment. */
        amendment?: (swarm.Amendment.$Properties|null);

        /** Commit split. */
        split?: (swarm.CommitSplit.$Properties|null);

        /** Commit maxNodes. */
        maxNodes?: (number|null);

        /** Commit totalGpus. */
        totalGpus?: (number|null);

        /**
         * Encodes the specified Commit message. Does not implicitly {@link swarm.Commit.verify|verify} messages.
         * @param message Commit message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Commit.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a Commit message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Commit & swarm.Commit.$Shape} Commit
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Commit & swarm.Commit.$Shape;

        /**
         * Creates a plain object from a Commit message. Also converts values to other types if specified.
         * @param message Commit
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Commit, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Commit to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Commit {

        /** Properties of a Commit. */
        interface $Properties {

            /** Commit job */
            job?: (string|null);

            /** Commit attempt */
            attempt?: (number|null);

            /** Commit name */
            name?: (string|null);

            /** Commit members */
            members?: (swarm.Member.$Properties[]|null);

            /** Commit head */
            head?: (string|null);

            /** Commit driver */
            driver?: (string|null);

            /** Commit delegates */
            delegates?: (string[]|null);

            /** Commit terms */
            terms?: (swarm.Terms.$Properties|null);

            /** Commit command */
            command?: (string[]|null);

            /** Commit archive */
            archive?: (swarm.Blob.$Properties|null);

            /** Commit trace */
            trace?: (string|null);

            /** Commit requirements */
            requirements?: (swarm.Blob.$Properties|null);

            /** Commit perNode */
            perNode?: (boolean|null);

            /** Commit egress */
            egress?: (string|null);

            /** Commit minNodes */
            minNodes?: (number|null);

            /** Commit data */
            data?: (swarm.Dataset.$Properties[]|null);

            /** Commit storage */
            storage?: (string[]|null);

            /** Commit image */
            image?: (swarm.Dataset.$Properties|null);

            /** Commit relayCommit */
            relayCommit?: (Uint8Array|null);

            /** Commit amendment */
            amendment?: (swarm.Amendment.$Properties|null);

            /** Commit split */
            split?: (swarm.CommitSplit.$Properties|null);

            /** Commit maxNodes */
            maxNodes?: (number|null);

            /** Commit totalGpus */
            totalGpus?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a Commit. */
        type $Shape = swarm.Commit.$Properties;
    }

    /**
     * Properties of a Lease.
     * @deprecated Use swarm.Lease.$Properties instead.
     */
    interface ILease extends swarm.Lease.$Properties {
    }

    /** Represents a Lease. */
    class Lease {

        /**
         * Constructs a new Lease.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Lease.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Lease job. */
        job: string;

        /** Lease attempt. */
        attempt: number;

        /** Lease requester. */
        requester: string;

        /** Lease units. */
        units: string[];

        /** Lease epoch. */
        epoch: number;

        /** Lease ttlMs. */
        ttlMs: number;

        /** Lease termMs. */
        termMs: number;

        /** Lease priceMicroPerGpuHour. */
        priceMicroPerGpuHour: number;

        /** Lease commit. */
        commit: string;

        /**
         * Encodes the specified Lease message. Does not implicitly {@link swarm.Lease.verify|verify} messages.
         * @param message Lease message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Lease.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a Lease message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Lease & swarm.Lease.$Shape} Lease
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Lease & swarm.Lease.$Shape;

        /**
         * Creates a plain object from a Lease message. Also converts values to other types if specified.
         * @param message Lease
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Lease, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Lease to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Lease {

        /** Properties of a Lease. */
        interface $Properties {

            /** Lease job */
            job?: (string|null);

            /** Lease attempt */
            attempt?: (number|null);

            /** Lease requester */
            requester?: (string|null);

            /** Lease units */
            units?: (string[]|null);

            /** Lease epoch */
            epoch?: (number|null);

            /** Lease ttlMs */
            ttlMs?: (number|null);

            /** Lease termMs */
            termMs?: (number|null);

            /** Lease priceMicroPerGpuHour */
            priceMicroPerGpuHour?: (number|null);

            /** Lease commit */
            commit?: (string|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a Lease. */
        type $Shape = swarm.Lease.$Properties;
    }

    /**
     * Properties of an Endpoint.
     * @deprecated Use swarm.Endpoint.$Properties instead.
     */
    interface IEndpoint extends swarm.Endpoint.$Properties {
    }

    /** Represents an Endpoint. */
    class Endpoint {

        /**
         * Constructs a new Endpoint.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Endpoint.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Endpoint address. */
        address: string;

        /** Endpoint port. */
        port: number;

        /**
         * Encodes the specified Endpoint message. Does not implicitly {@link swarm.Endpoint.verify|verify} messages.
         * @param message Endpoint message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Endpoint.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes an Endpoint message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Endpoint & swarm.Endpoint.$Shape} Endpoint
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Endpoint & swarm.Endpoint.$Shape;

        /**
         * Creates a plain object from an Endpoint message. Also converts values to other types if specified.
         * @param message Endpoint
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Endpoint, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Endpoint to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Endpoint {

        /** Properties of an Endpoint. */
        interface $Properties {

            /** Endpoint address */
            address?: (string|null);

            /** Endpoint port */
            port?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of an Endpoint. */
        type $Shape = swarm.Endpoint.$Properties;
    }

    /**
     * Properties of a RelayPoint.
     * @deprecated Use swarm.RelayPoint.$Properties instead.
     */
    interface IRelayPoint extends swarm.RelayPoint.$Properties {
    }

    /** Represents a RelayPoint. */
    class RelayPoint {

        /**
         * Constructs a new RelayPoint.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.RelayPoint.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** RelayPoint peer. */
        peer: string;

        /** RelayPoint address. */
        address: string;

        /** RelayPoint port. */
        port: number;

        /** RelayPoint rttUs. */
        rttUs: number;

        /**
         * Encodes the specified RelayPoint message. Does not implicitly {@link swarm.RelayPoint.verify|verify} messages.
         * @param message RelayPoint message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.RelayPoint.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a RelayPoint message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.RelayPoint & swarm.RelayPoint.$Shape} RelayPoint
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.RelayPoint & swarm.RelayPoint.$Shape;

        /**
         * Creates a plain object from a RelayPoint message. Also converts values to other types if specified.
         * @param message RelayPoint
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.RelayPoint, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this RelayPoint to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace RelayPoint {

        /** Properties of a RelayPoint. */
        interface $Properties {

            /** RelayPoint peer */
            peer?: (string|null);

            /** RelayPoint address */
            address?: (string|null);

            /** RelayPoint port */
            port?: (number|null);

            /** RelayPoint rttUs */
            rttUs?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a RelayPoint. */
        type $Shape = swarm.RelayPoint.$Properties;
    }

    /**
     * Properties of a RelayList.
     * @deprecated Use swarm.RelayList.$Properties instead.
     */
    interface IRelayList extends swarm.RelayList.$Properties {
    }

    /** Represents a RelayList. */
    class RelayList {

        /**
         * Constructs a new RelayList.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.RelayList.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** RelayList relays. */
        relays: swarm.RelayPoint.$Properties[];

        /**
         * Encodes the specified RelayList message. Does not implicitly {@link swarm.RelayList.verify|verify} messages.
         * @param message RelayList message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.RelayList.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a RelayList message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.RelayList & swarm.RelayList.$Shape} RelayList
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.RelayList & swarm.RelayList.$Shape;

        /**
         * Creates a plain object from a RelayList message. Also converts values to other types if specified.
         * @param message RelayList
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.RelayList, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this RelayList to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace RelayList {

        /** Properties of a RelayList. */
        interface $Properties {

            /** RelayList relays */
            relays?: (swarm.RelayPoint.$Properties[]|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a RelayList. */
        type $Shape = swarm.RelayList.$Properties;
    }

    /**
     * Properties of a TunnelOffer.
     * @deprecated Use swarm.TunnelOffer.$Properties instead.
     */
    interface ITunnelOffer extends swarm.TunnelOffer.$Properties {
    }

    /** Represents a TunnelOffer. */
    class TunnelOffer {

        /**
         * Constructs a new TunnelOffer.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.TunnelOffer.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** TunnelOffer job. */
        job: string;

        /** TunnelOffer attempt. */
        attempt: number;

        /** TunnelOffer epoch. */
        epoch: number;

        /** TunnelOffer publicKey. */
        publicKey: Uint8Array;

        /** TunnelOffer endpoints. */
        endpoints: swarm.Endpoint.$Properties[];

        /** TunnelOffer presharedKey. */
        presharedKey: Uint8Array;

        /** TunnelOffer token. */
        token: Uint8Array;

        /** TunnelOffer relays. */
        relays: swarm.RelayPoint.$Properties[];

        /** TunnelOffer paths. */
        paths: number;

        /** TunnelOffer streams. */
        streams?: (number|null);

        /**
         * Encodes the specified TunnelOffer message. Does not implicitly {@link swarm.TunnelOffer.verify|verify} messages.
         * @param message TunnelOffer message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.TunnelOffer.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a TunnelOffer message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.TunnelOffer & swarm.TunnelOffer.$Shape} TunnelOffer
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.TunnelOffer & swarm.TunnelOffer.$Shape;

        /**
         * Creates a plain object from a TunnelOffer message. Also converts values to other types if specified.
         * @param message TunnelOffer
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.TunnelOffer, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this TunnelOffer to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace TunnelOffer {

        /** Properties of a TunnelOffer. */
        interface $Properties {

            /** TunnelOffer job */
            job?: (string|null);

            /** TunnelOffer attempt */
            attempt?: (number|null);

            /** TunnelOffer epoch */
            epoch?: (number|null);

            /** TunnelOffer publicKey */
            publicKey?: (Uint8Array|null);

            /** TunnelOffer endpoints */
            endpoints?: (swarm.Endpoint.$Properties[]|null);

            /** TunnelOffer presharedKey */
            presharedKey?: (Uint8Array|null);

            /** TunnelOffer token */
            token?: (Uint8Array|null);

            /** TunnelOffer relays */
            relays?: (swarm.RelayPoint.$Properties[]|null);

            /** TunnelOffer paths */
            paths?: (number|null);

            /** TunnelOffer streams */
            streams?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a TunnelOffer. */
        type $Shape = swarm.TunnelOffer.$Properties;
    }

    /**
     * Properties of a TunnelAnswer.
     * @deprecated Use swarm.TunnelAnswer.$Properties instead.
     */
    interface ITunnelAnswer extends swarm.TunnelAnswer.$Properties {
    }

    /** Represents a TunnelAnswer. */
    class TunnelAnswer {

        /**
         * Constructs a new TunnelAnswer.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.TunnelAnswer.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** TunnelAnswer job. */
        job: string;

        /** TunnelAnswer attempt. */
        attempt: number;

        /** TunnelAnswer epoch. */
        epoch: number;

        /** TunnelAnswer publicKey. */
        publicKey: Uint8Array;

        /** TunnelAnswer endpoints. */
        endpoints: swarm.Endpoint.$Properties[];

        /** TunnelAnswer token. */
        token: Uint8Array;

        /** TunnelAnswer relays. */
        relays: swarm.RelayPoint.$Properties[];

        /** TunnelAnswer paths. */
        paths: number;

        /** TunnelAnswer streams. */
        streams?: (number|null);

        /**
         * Encodes the specified TunnelAnswer message. Does not implicitly {@link swarm.TunnelAnswer.verify|verify} messages.
         * @param message TunnelAnswer message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.TunnelAnswer.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a TunnelAnswer message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.TunnelAnswer & swarm.TunnelAnswer.$Shape} TunnelAnswer
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.TunnelAnswer & swarm.TunnelAnswer.$Shape;

        /**
         * Creates a plain object from a TunnelAnswer message. Also converts values to other types if specified.
         * @param message TunnelAnswer
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.TunnelAnswer, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this TunnelAnswer to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace TunnelAnswer {

        /** Properties of a TunnelAnswer. */
        interface $Properties {

            /** TunnelAnswer job */
            job?: (string|null);

            /** TunnelAnswer attempt */
            attempt?: (number|null);

            /** TunnelAnswer epoch */
            epoch?: (number|null);

            /** TunnelAnswer publicKey */
            publicKey?: (Uint8Array|null);

            /** TunnelAnswer endpoints */
            endpoints?: (swarm.Endpoint.$Properties[]|null);

            /** TunnelAnswer token */
            token?: (Uint8Array|null);

            /** TunnelAnswer relays */
            relays?: (swarm.RelayPoint.$Properties[]|null);

            /** TunnelAnswer paths */
            paths?: (number|null);

            /** TunnelAnswer streams */
            streams?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a TunnelAnswer. */
        type $Shape = swarm.TunnelAnswer.$Properties;
    }

    /**
     * Properties of a Ready.
     * @deprecated Use swarm.Ready.$Properties instead.
     */
    interface IReady extends swarm.Ready.$Properties {
    }

    /** Represents a Ready. */
    class Ready {

        /**
         * Constructs a new Ready.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Ready.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Ready job. */
        job: string;

        /** Ready attempt. */
        attempt: number;

        /** Ready epoch. */
        epoch: number;

        /** Ready lease. */
        lease: Uint8Array;

        /**
         * Encodes the specified Ready message. Does not implicitly {@link swarm.Ready.verify|verify} messages.
         * @param message Ready message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Ready.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a Ready message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Ready & swarm.Ready.$Shape} Ready
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Ready & swarm.Ready.$Shape;

        /**
         * Creates a plain object from a Ready message. Also converts values to other types if specified.
         * @param message Ready
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Ready, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Ready to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Ready {

        /** Properties of a Ready. */
        interface $Properties {

            /** Ready job */
            job?: (string|null);

            /** Ready attempt */
            attempt?: (number|null);

            /** Ready epoch */
            epoch?: (number|null);

            /** Ready lease */
            lease?: (Uint8Array|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a Ready. */
        type $Shape = swarm.Ready.$Properties;
    }

    /**
     * Properties of a Withdraw.
     * @deprecated Use swarm.Withdraw.$Properties instead.
     */
    interface IWithdraw extends swarm.Withdraw.$Properties {
    }

    /** Represents a Withdraw. */
    class Withdraw {

        /**
         * Constructs a new Withdraw.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Withdraw.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Withdraw job. */
        job: string;

        /** Withdraw attempt. */
        attempt: number;

        /** Withdraw epoch. */
        epoch: number;

        /**
         * Encodes the specified Withdraw message. Does not implicitly {@link swarm.Withdraw.verify|verify} messages.
         * @param message Withdraw message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Withdraw.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a Withdraw message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Withdraw & swarm.Withdraw.$Shape} Withdraw
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Withdraw & swarm.Withdraw.$Shape;

        /**
         * Creates a plain object from a Withdraw message. Also converts values to other types if specified.
         * @param message Withdraw
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Withdraw, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Withdraw to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Withdraw {

        /** Properties of a Withdraw. */
        interface $Properties {

            /** Withdraw job */
            job?: (string|null);

            /** Withdraw attempt */
            attempt?: (number|null);

            /** Withdraw epoch */
            epoch?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a Withdraw. */
        type $Shape = swarm.Withdraw.$Properties;
    }

    /**
     * Properties of a Withdrawn.
     * @deprecated Use swarm.Withdrawn.$Properties instead.
     */
    interface IWithdrawn extends swarm.Withdrawn.$Properties {
    }

    /** Represents a Withdrawn. */
    class Withdrawn {

        /**
         * Constructs a new Withdrawn.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Withdrawn.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Withdrawn job. */
        job: string;

        /** Withdrawn attempt. */
        attempt: number;

        /**
         * Encodes the specified Withdrawn message. Does not implicitly {@link swarm.Withdrawn.verify|verify} messages.
         * @param message Withdrawn message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Withdrawn.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a Withdrawn message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Withdrawn & swarm.Withdrawn.$Shape} Withdrawn
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Withdrawn & swarm.Withdrawn.$Shape;

        /**
         * Creates a plain object from a Withdrawn message. Also converts values to other types if specified.
         * @param message Withdrawn
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Withdrawn, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Withdrawn to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Withdrawn {

        /** Properties of a Withdrawn. */
        interface $Properties {

            /** Withdrawn job */
            job?: (string|null);

            /** Withdrawn attempt */
            attempt?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a Withdrawn. */
        type $Shape = swarm.Withdrawn.$Properties;
    }

    /**
     * Properties of a Started.
     * @deprecated Use swarm.Started.$Properties instead.
     */
    interface IStarted extends swarm.Started.$Properties {
    }

    /** Represents a Started. */
    class Started {

        /**
         * Constructs a new Started.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Started.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Started job. */
        job: string;

        /** Started attempt. */
        attempt: number;

        /** Started leases. */
        leases: Uint8Array[];

        /** Started holdMs. */
        holdMs: number;

        /**
         * Encodes the specified Started message. Does not implicitly {@link swarm.Started.verify|verify} messages.
         * @param message Started message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Started.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a Started message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Started & swarm.Started.$Shape} Started
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Started & swarm.Started.$Shape;

        /**
         * Creates a plain object from a Started message. Also converts values to other types if specified.
         * @param message Started
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Started, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Started to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Started {

        /** Properties of a Started. */
        interface $Properties {

            /** Started job */
            job?: (string|null);

            /** Started attempt */
            attempt?: (number|null);

            /** Started leases */
            leases?: (Uint8Array[]|null);

            /** Started holdMs */
            holdMs?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a Started. */
        type $Shape = swarm.Started.$Properties;
    }

    /**
     * Properties of a Heartbeat.
     * @deprecated Use swarm.Heartbeat.$Properties instead.
     */
    interface IHeartbeat extends swarm.Heartbeat.$Properties {
    }

    /** Represents a Heartbeat. */
    class Heartbeat {

        /**
         * Constructs a new Heartbeat.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Heartbeat.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Heartbeat job. */
        job: string;

        /** Heartbeat attempt. */
        attempt: number;

        /** Heartbeat epoch. */
        epoch: number;

        /** Heartbeat count. */
        count: number;

        /** Heartbeat stored. */
        stored: number;

        /** Heartbeat preparing. */
        preparing?: (string|null);

        /** Heartbeat held. */
        held?: (swarm.Held.$Properties|null);

        /** Heartbeat leavingMs. */
        leavingMs?: (number|null);

        /** Heartbeat hearsLead. */
        hearsLead?: (boolean|null);

        /** Heartbeat stopping. */
        stopping?: (boolean|null);

        /** Heartbeat stopCode. */
        stopCode?: (string|null);

        /** Heartbeat checkpointAttempt. */
        checkpointAttempt?: (number|null);

        /** Heartbeat givesUp. */
        givesUp?: (boolean|null);

        /** Heartbeat nodesWanted. */
        nodesWanted?: (number|null);

        /** Heartbeat endsInMs. */
        endsInMs?: (number|null);

        /** Heartbeat contention. */
        contention?: (swarm.Contention.$Properties|null);

        /** Heartbeat unitsInUse. */
        unitsInUse?: (number|null);

        /**
         * Encodes the specified Heartbeat message. Does not implicitly {@link swarm.Heartbeat.verify|verify} messages.
         * @param message Heartbeat message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Heartbeat.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a Heartbeat message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Heartbeat & swarm.Heartbeat.$Shape} Heartbeat
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Heartbeat & swarm.Heartbeat.$Shape;

        /**
         * Creates a plain object from a Heartbeat message. Also converts values to other types if specified.
         * @param message Heartbeat
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Heartbeat, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Heartbeat to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Heartbeat {

        /** Properties of a Heartbeat. */
        interface $Properties {

            /** Heartbeat job */
            job?: (string|null);

            /** Heartbeat attempt */
            attempt?: (number|null);

            /** Heartbeat epoch */
            epoch?: (number|null);

            /** Heartbeat count */
            count?: (number|null);

            /** Heartbeat stored */
            stored?: (number|null);

            /** Heartbeat preparing */
            preparing?: (string|null);

            /** Heartbeat held */
            held?: (swarm.Held.$Properties|null);

            /** Heartbeat leavingMs */
            leavingMs?: (number|null);

            /** Heartbeat hearsLead */
            hearsLead?: (boolean|null);

            /** Heartbeat stopping */
            stopping?: (boolean|null);

            /** Heartbeat stopCode */
            stopCode?: (string|null);

            /** Heartbeat checkpointAttempt */
            checkpointAttempt?: (number|null);

            /** Heartbeat givesUp */
            givesUp?: (boolean|null);

            /** Heartbeat nodesWanted */
            nodesWanted?: (number|null);

            /** Heartbeat endsInMs */
            endsInMs?: (number|null);

            /** Heartbeat contention */
            contention?: (swarm.Contention.$Properties|null);

            /** Heartbeat unitsInUse */
            unitsInUse?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a Heartbeat. */
        type $Shape = swarm.Heartbeat.$Properties;
    }

    /**
     * Properties of a Contention.
     * @deprecated Use swarm.Contention.$Properties instead.
     */
    interface IContention extends swarm.Contention.$Properties {
    }

    /** Represents a Contention. */
    class Contention {

        /**
         * Constructs a new Contention.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Contention.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Contention jobs. */
        jobs: number;

        /** Contention rivals. */
        rivals: swarm.Rival.$Properties[];

        /**
         * Encodes the specified Contention message. Does not implicitly {@link swarm.Contention.verify|verify} messages.
         * @param message Contention message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Contention.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a Contention message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Contention & swarm.Contention.$Shape} Contention
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Contention & swarm.Contention.$Shape;

        /**
         * Creates a plain object from a Contention message. Also converts values to other types if specified.
         * @param message Contention
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Contention, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Contention to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Contention {

        /** Properties of a Contention. */
        interface $Properties {

            /** Contention jobs */
            jobs?: (number|null);

            /** Contention rivals */
            rivals?: (swarm.Rival.$Properties[]|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a Contention. */
        type $Shape = swarm.Contention.$Properties;
    }

    /**
     * Properties of a Rival.
     * @deprecated Use swarm.Rival.$Properties instead.
     */
    interface IRival extends swarm.Rival.$Properties {
    }

    /** Represents a Rival. */
    class Rival {

        /**
         * Constructs a new Rival.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Rival.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Rival job. */
        job: string;

        /** Rival nodes. */
        nodes: number;

        /** Rival aboveUnits. */
        aboveUnits?: (number|null);

        /** Rival ageMs. */
        ageMs: number;

        /** Rival leaseCount. */
        leaseCount?: (number|null);

        /**
         * Encodes the specified Rival message. Does not implicitly {@link swarm.Rival.verify|verify} messages.
         * @param message Rival message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Rival.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a Rival message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Rival & swarm.Rival.$Shape} Rival
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Rival & swarm.Rival.$Shape;

        /**
         * Creates a plain object from a Rival message. Also converts values to other types if specified.
         * @param message Rival
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Rival, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Rival to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Rival {

        /** Properties of a Rival. */
        interface $Properties {

            /** Rival job */
            job?: (string|null);

            /** Rival nodes */
            nodes?: (number|null);

            /** Rival aboveUnits */
            aboveUnits?: (number|null);

            /** Rival ageMs */
            ageMs?: (number|null);

            /** Rival leaseCount */
            leaseCount?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a Rival. */
        type $Shape = swarm.Rival.$Properties;
    }

    /**
     * Properties of a Held.
     * @deprecated Use swarm.Held.$Properties instead.
     */
    interface IHeld extends swarm.Held.$Properties {
    }

    /** Represents a Held. */
    class Held {

        /**
         * Constructs a new Held.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Held.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Held outcome. */
        outcome?: (swarm.Outcome.$Properties|null);

        /** Held leftMs. */
        leftMs: number;

        /**
         * Encodes the specified Held message. Does not implicitly {@link swarm.Held.verify|verify} messages.
         * @param message Held message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Held.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a Held message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Held & swarm.Held.$Shape} Held
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Held & swarm.Held.$Shape;

        /**
         * Creates a plain object from a Held message. Also converts values to other types if specified.
         * @param message Held
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Held, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Held to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Held {

        /** Properties of a Held. */
        interface $Properties {

            /** Held outcome */
            outcome?: (swarm.Outcome.$Properties|null);

            /** Held leftMs */
            leftMs?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a Held. */
        type $Shape = swarm.Held.$Properties;
    }

    /**
     * Properties of a RenewAsk.
     * @deprecated Use swarm.RenewAsk.$Properties instead.
     */
    interface IRenewAsk extends swarm.RenewAsk.$Properties {
    }

    /** Represents a RenewAsk. */
    class RenewAsk {

        /**
         * Constructs a new RenewAsk.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.RenewAsk.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** RenewAsk job. */
        job: string;

        /** RenewAsk attempt. */
        attempt: number;

        /** RenewAsk epoch. */
        epoch: number;

        /** RenewAsk unitMs. */
        unitMs: number;

        /** RenewAsk inGrace. */
        inGrace?: (boolean|null);

        /**
         * Encodes the specified RenewAsk message. Does not implicitly {@link swarm.RenewAsk.verify|verify} messages.
         * @param message RenewAsk message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.RenewAsk.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a RenewAsk message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.RenewAsk & swarm.RenewAsk.$Shape} RenewAsk
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.RenewAsk & swarm.RenewAsk.$Shape;

        /**
         * Creates a plain object from a RenewAsk message. Also converts values to other types if specified.
         * @param message RenewAsk
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.RenewAsk, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this RenewAsk to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace RenewAsk {

        /** Properties of a RenewAsk. */
        interface $Properties {

            /** RenewAsk job */
            job?: (string|null);

            /** RenewAsk attempt */
            attempt?: (number|null);

            /** RenewAsk epoch */
            epoch?: (number|null);

            /** RenewAsk unitMs */
            unitMs?: (number|null);

            /** RenewAsk inGrace */
            inGrace?: (boolean|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a RenewAsk. */
        type $Shape = swarm.RenewAsk.$Properties;
    }

    /**
     * Properties of a LeaseRenew.
     * @deprecated Use swarm.LeaseRenew.$Properties instead.
     */
    interface ILeaseRenew extends swarm.LeaseRenew.$Properties {
    }

    /** Represents a LeaseRenew. */
    class LeaseRenew {

        /**
         * Constructs a new LeaseRenew.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.LeaseRenew.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** LeaseRenew job. */
        job: string;

        /** LeaseRenew attempt. */
        attempt: number;

        /** LeaseRenew epoch. */
        epoch: number;

        /** LeaseRenew number. */
        number: number;

        /** LeaseRenew unitMs. */
        unitMs: number;

        /** LeaseRenew voucher. */
        voucher?: (swarm.Voucher.$Properties|null);

        /**
         * Encodes the specified LeaseRenew message. Does not implicitly {@link swarm.LeaseRenew.verify|verify} messages.
         * @param message LeaseRenew message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.LeaseRenew.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a LeaseRenew message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.LeaseRenew & swarm.LeaseRenew.$Shape} LeaseRenew
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.LeaseRenew & swarm.LeaseRenew.$Shape;

        /**
         * Creates a plain object from a LeaseRenew message. Also converts values to other types if specified.
         * @param message LeaseRenew
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.LeaseRenew, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this LeaseRenew to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace LeaseRenew {

        /** Properties of a LeaseRenew. */
        interface $Properties {

            /** LeaseRenew job */
            job?: (string|null);

            /** LeaseRenew attempt */
            attempt?: (number|null);

            /** LeaseRenew epoch */
            epoch?: (number|null);

            /** LeaseRenew number */
            number?: (number|null);

            /** LeaseRenew unitMs */
            unitMs?: (number|null);

            /** LeaseRenew voucher */
            voucher?: (swarm.Voucher.$Properties|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a LeaseRenew. */
        type $Shape = swarm.LeaseRenew.$Properties;
    }

    /**
     * Properties of a TermAsk.
     * @deprecated Use swarm.TermAsk.$Properties instead.
     */
    interface ITermAsk extends swarm.TermAsk.$Properties {
    }

    /** Represents a TermAsk. */
    class TermAsk {

        /**
         * Constructs a new TermAsk.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.TermAsk.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** TermAsk job. */
        job: string;

        /** TermAsk attempt. */
        attempt: number;

        /** TermAsk epoch. */
        epoch: number;

        /** TermAsk number. */
        number: number;

        /** TermAsk termMs. */
        termMs: number;

        /**
         * Encodes the specified TermAsk message. Does not implicitly {@link swarm.TermAsk.verify|verify} messages.
         * @param message TermAsk message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.TermAsk.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a TermAsk message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.TermAsk & swarm.TermAsk.$Shape} TermAsk
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.TermAsk & swarm.TermAsk.$Shape;

        /**
         * Creates a plain object from a TermAsk message. Also converts values to other types if specified.
         * @param message TermAsk
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.TermAsk, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this TermAsk to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace TermAsk {

        /** Properties of a TermAsk. */
        interface $Properties {

            /** TermAsk job */
            job?: (string|null);

            /** TermAsk attempt */
            attempt?: (number|null);

            /** TermAsk epoch */
            epoch?: (number|null);

            /** TermAsk number */
            number?: (number|null);

            /** TermAsk termMs */
            termMs?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a TermAsk. */
        type $Shape = swarm.TermAsk.$Properties;
    }

    /**
     * Properties of a TermAnswer.
     * @deprecated Use swarm.TermAnswer.$Properties instead.
     */
    interface ITermAnswer extends swarm.TermAnswer.$Properties {
    }

    /** Represents a TermAnswer. */
    class TermAnswer {

        /**
         * Constructs a new TermAnswer.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.TermAnswer.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** TermAnswer job. */
        job: string;

        /** TermAnswer attempt. */
        attempt: number;

        /** TermAnswer epoch. */
        epoch: number;

        /** TermAnswer number. */
        number: number;

        /** TermAnswer limit. */
        limit?: (swarm.TermLimit.$Properties|null);

        /**
         * Encodes the specified TermAnswer message. Does not implicitly {@link swarm.TermAnswer.verify|verify} messages.
         * @param message TermAnswer message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.TermAnswer.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a TermAnswer message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.TermAnswer & swarm.TermAnswer.$Shape} TermAnswer
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.TermAnswer & swarm.TermAnswer.$Shape;

        /**
         * Creates a plain object from a TermAnswer message. Also converts values to other types if specified.
         * @param message TermAnswer
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.TermAnswer, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this TermAnswer to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace TermAnswer {

        /** Properties of a TermAnswer. */
        interface $Properties {

            /** TermAnswer job */
            job?: (string|null);

            /** TermAnswer attempt */
            attempt?: (number|null);

            /** TermAnswer epoch */
            epoch?: (number|null);

            /** TermAnswer number */
            number?: (number|null);

            /** TermAnswer limit */
            limit?: (swarm.TermLimit.$Properties|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a TermAnswer. */
        type $Shape = swarm.TermAnswer.$Properties;
    }

    /**
     * Properties of a TermLimit.
     * @deprecated Use swarm.TermLimit.$Properties instead.
     */
    interface ITermLimit extends swarm.TermLimit.$Properties {
    }

    /** Represents a TermLimit. */
    class TermLimit {

        /**
         * Constructs a new TermLimit.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.TermLimit.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** TermLimit by. */
        by: string;

        /** TermLimit longestMs. */
        longestMs: number;

        /**
         * Encodes the specified TermLimit message. Does not implicitly {@link swarm.TermLimit.verify|verify} messages.
         * @param message TermLimit message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.TermLimit.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a TermLimit message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.TermLimit & swarm.TermLimit.$Shape} TermLimit
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.TermLimit & swarm.TermLimit.$Shape;

        /**
         * Creates a plain object from a TermLimit message. Also converts values to other types if specified.
         * @param message TermLimit
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.TermLimit, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this TermLimit to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace TermLimit {

        /** Properties of a TermLimit. */
        interface $Properties {

            /** TermLimit by */
            by?: (string|null);

            /** TermLimit longestMs */
            longestMs?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a TermLimit. */
        type $Shape = swarm.TermLimit.$Properties;
    }

    /**
     * Properties of a Diagnosis.
     * @deprecated Use swarm.Diagnosis.$Properties instead.
     */
    interface IDiagnosis extends swarm.Diagnosis.$Properties {
    }

    /** Represents a Diagnosis. */
    class Diagnosis {

        /**
         * Constructs a new Diagnosis.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Diagnosis.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Diagnosis differences. */
        differences: string[];

        /** Diagnosis setupSummary. */
        setupSummary?: (string|null);

        /** Diagnosis isTorchBuild. */
        isTorchBuild?: (boolean|null);

        /**
         * Encodes the specified Diagnosis message. Does not implicitly {@link swarm.Diagnosis.verify|verify} messages.
         * @param message Diagnosis message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Diagnosis.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a Diagnosis message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Diagnosis & swarm.Diagnosis.$Shape} Diagnosis
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Diagnosis & swarm.Diagnosis.$Shape;

        /**
         * Creates a plain object from a Diagnosis message. Also converts values to other types if specified.
         * @param message Diagnosis
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Diagnosis, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Diagnosis to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Diagnosis {

        /** Properties of a Diagnosis. */
        interface $Properties {

            /** Diagnosis differences */
            differences?: (string[]|null);

            /** Diagnosis setupSummary */
            setupSummary?: (string|null);

            /** Diagnosis isTorchBuild */
            isTorchBuild?: (boolean|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a Diagnosis. */
        type $Shape = swarm.Diagnosis.$Properties;
    }

    /**
     * Properties of an Outcome.
     * @deprecated Use swarm.Outcome.$Properties instead.
     */
    interface IOutcome extends swarm.Outcome.$Properties {
    }

    /** Represents an Outcome. */
    class Outcome {

        /**
         * Constructs a new Outcome.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Outcome.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Outcome cause. */
        cause: string;

        /** Outcome exitCode. */
        exitCode: number;

        /** Outcome signal. */
        signal: string;

        /** Outcome peer. */
        peer: string;

        /** Outcome detail. */
        detail: string;

        /** Outcome lastLines. */
        lastLines: string[];

        /** Outcome apart. */
        apart: string;

        /** Outcome reasonCode. */
        reasonCode?: (string|null);

        /** Outcome diagnosis. */
        diagnosis?: (swarm.Diagnosis.$Properties|null);

        /**
         * Encodes the specified Outcome message. Does not implicitly {@link swarm.Outcome.verify|verify} messages.
         * @param message Outcome message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Outcome.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes an Outcome message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Outcome & swarm.Outcome.$Shape} Outcome
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Outcome & swarm.Outcome.$Shape;

        /**
         * Creates a plain object from an Outcome message. Also converts values to other types if specified.
         * @param message Outcome
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Outcome, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Outcome to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Outcome {

        /** Properties of an Outcome. */
        interface $Properties {

            /** Outcome cause */
            cause?: (string|null);

            /** Outcome exitCode */
            exitCode?: (number|null);

            /** Outcome signal */
            signal?: (string|null);

            /** Outcome peer */
            peer?: (string|null);

            /** Outcome detail */
            detail?: (string|null);

            /** Outcome lastLines */
            lastLines?: (string[]|null);

            /** Outcome apart */
            apart?: (string|null);

            /** Outcome reasonCode */
            reasonCode?: (string|null);

            /** Outcome diagnosis */
            diagnosis?: (swarm.Diagnosis.$Properties|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of an Outcome. */
        type $Shape = swarm.Outcome.$Properties;
    }

    /**
     * Properties of an Exited.
     * @deprecated Use swarm.Exited.$Properties instead.
     */
    interface IExited extends swarm.Exited.$Properties {
    }

    /** Represents an Exited. */
    class Exited {

        /**
         * Constructs a new Exited.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Exited.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Exited job. */
        job: string;

        /** Exited attempt. */
        attempt: number;

        /** Exited epoch. */
        epoch: number;

        /** Exited outcome. */
        outcome?: (swarm.Outcome.$Properties|null);

        /** Exited sync. */
        sync?: (swarm.SyncState.$Properties|null);

        /**
         * Encodes the specified Exited message. Does not implicitly {@link swarm.Exited.verify|verify} messages.
         * @param message Exited message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Exited.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes an Exited message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Exited & swarm.Exited.$Shape} Exited
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Exited & swarm.Exited.$Shape;

        /**
         * Creates a plain object from an Exited message. Also converts values to other types if specified.
         * @param message Exited
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Exited, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Exited to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Exited {

        /** Properties of an Exited. */
        interface $Properties {

            /** Exited job */
            job?: (string|null);

            /** Exited attempt */
            attempt?: (number|null);

            /** Exited epoch */
            epoch?: (number|null);

            /** Exited outcome */
            outcome?: (swarm.Outcome.$Properties|null);

            /** Exited sync */
            sync?: (swarm.SyncState.$Properties|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of an Exited. */
        type $Shape = swarm.Exited.$Properties;
    }

    /**
     * Properties of a SyncState.
     * @deprecated Use swarm.SyncState.$Properties instead.
     */
    interface ISyncState extends swarm.SyncState.$Properties {
    }

    /** Represents a SyncState. */
    class SyncState {

        /**
         * Constructs a new SyncState.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.SyncState.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** SyncState started. */
        started: boolean;

        /** SyncState notes. */
        notes: string[];

        /** SyncState lost. */
        lost: string[];

        /** SyncState left. */
        left: number;

        /** SyncState savedBy. */
        savedBy: string;

        /**
         * Encodes the specified SyncState message. Does not implicitly {@link swarm.SyncState.verify|verify} messages.
         * @param message SyncState message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.SyncState.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a SyncState message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.SyncState & swarm.SyncState.$Shape} SyncState
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.SyncState & swarm.SyncState.$Shape;

        /**
         * Creates a plain object from a SyncState message. Also converts values to other types if specified.
         * @param message SyncState
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.SyncState, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this SyncState to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace SyncState {

        /** Properties of a SyncState. */
        interface $Properties {

            /** SyncState started */
            started?: (boolean|null);

            /** SyncState notes */
            notes?: (string[]|null);

            /** SyncState lost */
            lost?: (string[]|null);

            /** SyncState left */
            left?: (number|null);

            /** SyncState savedBy */
            savedBy?: (string|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a SyncState. */
        type $Shape = swarm.SyncState.$Properties;
    }

    /**
     * Properties of a SyncStatus.
     * @deprecated Use swarm.SyncStatus.$Properties instead.
     */
    interface ISyncStatus extends swarm.SyncStatus.$Properties {
    }

    /** Represents a SyncStatus. */
    class SyncStatus {

        /**
         * Constructs a new SyncStatus.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.SyncStatus.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** SyncStatus job. */
        job: string;

        /** SyncStatus attempt. */
        attempt: number;

        /** SyncStatus epoch. */
        epoch: number;

        /** SyncStatus sync. */
        sync?: (swarm.SyncState.$Properties|null);

        /** SyncStatus revision. */
        revision: number;

        /**
         * Encodes the specified SyncStatus message. Does not implicitly {@link swarm.SyncStatus.verify|verify} messages.
         * @param message SyncStatus message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.SyncStatus.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a SyncStatus message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.SyncStatus & swarm.SyncStatus.$Shape} SyncStatus
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.SyncStatus & swarm.SyncStatus.$Shape;

        /**
         * Creates a plain object from a SyncStatus message. Also converts values to other types if specified.
         * @param message SyncStatus
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.SyncStatus, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this SyncStatus to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace SyncStatus {

        /** Properties of a SyncStatus. */
        interface $Properties {

            /** SyncStatus job */
            job?: (string|null);

            /** SyncStatus attempt */
            attempt?: (number|null);

            /** SyncStatus epoch */
            epoch?: (number|null);

            /** SyncStatus sync */
            sync?: (swarm.SyncState.$Properties|null);

            /** SyncStatus revision */
            revision?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a SyncStatus. */
        type $Shape = swarm.SyncStatus.$Properties;
    }

    /**
     * Properties of a ProgramReport.
     * @deprecated Use swarm.ProgramReport.$Properties instead.
     */
    interface IProgramReport extends swarm.ProgramReport.$Properties {
    }

    /** Represents a ProgramReport. */
    class ProgramReport {

        /**
         * Constructs a new ProgramReport.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.ProgramReport.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** ProgramReport number. */
        number: number;

        /** ProgramReport metrics. */
        metrics: { [k: string]: number };

        /** ProgramReport step. */
        step: number;

        /**
         * Encodes the specified ProgramReport message. Does not implicitly {@link swarm.ProgramReport.verify|verify} messages.
         * @param message ProgramReport message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.ProgramReport.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a ProgramReport message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.ProgramReport & swarm.ProgramReport.$Shape} ProgramReport
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.ProgramReport & swarm.ProgramReport.$Shape;

        /**
         * Creates a plain object from a ProgramReport message. Also converts values to other types if specified.
         * @param message ProgramReport
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.ProgramReport, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this ProgramReport to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace ProgramReport {

        /** Properties of a ProgramReport. */
        interface $Properties {

            /** ProgramReport number */
            number?: (number|null);

            /** ProgramReport metrics */
            metrics?: ({ [k: string]: number }|null);

            /** ProgramReport step */
            step?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a ProgramReport. */
        type $Shape = swarm.ProgramReport.$Properties;
    }

    /**
     * Properties of a Progress.
     * @deprecated Use swarm.Progress.$Properties instead.
     */
    interface IProgress extends swarm.Progress.$Properties {
    }

    /** Represents a Progress. */
    class Progress {

        /**
         * Constructs a new Progress.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Progress.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Progress job. */
        job: string;

        /** Progress attempt. */
        attempt: number;

        /** Progress epoch. */
        epoch: number;

        /** Progress number. */
        number: number;

        /** Progress metrics. */
        metrics: { [k: string]: number };

        /** Progress step. */
        step: number;

        /**
         * Encodes the specified Progress message. Does not implicitly {@link swarm.Progress.verify|verify} messages.
         * @param message Progress message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Progress.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a Progress message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Progress & swarm.Progress.$Shape} Progress
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Progress & swarm.Progress.$Shape;

        /**
         * Creates a plain object from a Progress message. Also converts values to other types if specified.
         * @param message Progress
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Progress, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Progress to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Progress {

        /** Properties of a Progress. */
        interface $Properties {

            /** Progress job */
            job?: (string|null);

            /** Progress attempt */
            attempt?: (number|null);

            /** Progress epoch */
            epoch?: (number|null);

            /** Progress number */
            number?: (number|null);

            /** Progress metrics */
            metrics?: ({ [k: string]: number }|null);

            /** Progress step */
            step?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a Progress. */
        type $Shape = swarm.Progress.$Properties;
    }

    /**
     * Properties of a ScalarCurve.
     * @deprecated Use swarm.ScalarCurve.$Properties instead.
     */
    interface IScalarCurve extends swarm.ScalarCurve.$Properties {
    }

    /** Represents a ScalarCurve. */
    class ScalarCurve {

        /**
         * Constructs a new ScalarCurve.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.ScalarCurve.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** ScalarCurve run. */
        run: string;

        /** ScalarCurve tag. */
        tag: string;

        /** ScalarCurve steps. */
        steps: number[];

        /** ScalarCurve values. */
        values: number[];

        /**
         * Encodes the specified ScalarCurve message. Does not implicitly {@link swarm.ScalarCurve.verify|verify} messages.
         * @param message ScalarCurve message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.ScalarCurve.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a ScalarCurve message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.ScalarCurve & swarm.ScalarCurve.$Shape} ScalarCurve
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.ScalarCurve & swarm.ScalarCurve.$Shape;

        /**
         * Creates a plain object from a ScalarCurve message. Also converts values to other types if specified.
         * @param message ScalarCurve
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.ScalarCurve, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this ScalarCurve to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace ScalarCurve {

        /** Properties of a ScalarCurve. */
        interface $Properties {

            /** ScalarCurve run */
            run?: (string|null);

            /** ScalarCurve tag */
            tag?: (string|null);

            /** ScalarCurve steps */
            steps?: (number[]|null);

            /** ScalarCurve values */
            values?: (number[]|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a ScalarCurve. */
        type $Shape = swarm.ScalarCurve.$Properties;
    }

    /**
     * Properties of a ScalarBatch.
     * @deprecated Use swarm.ScalarBatch.$Properties instead.
     */
    interface IScalarBatch extends swarm.ScalarBatch.$Properties {
    }

    /** Represents a ScalarBatch. */
    class ScalarBatch {

        /**
         * Constructs a new ScalarBatch.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.ScalarBatch.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** ScalarBatch number. */
        number: number;

        /** ScalarBatch curves. */
        curves: swarm.ScalarCurve.$Properties[];

        /**
         * Encodes the specified ScalarBatch message. Does not implicitly {@link swarm.ScalarBatch.verify|verify} messages.
         * @param message ScalarBatch message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.ScalarBatch.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a ScalarBatch message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.ScalarBatch & swarm.ScalarBatch.$Shape} ScalarBatch
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.ScalarBatch & swarm.ScalarBatch.$Shape;

        /**
         * Creates a plain object from a ScalarBatch message. Also converts values to other types if specified.
         * @param message ScalarBatch
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.ScalarBatch, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this ScalarBatch to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace ScalarBatch {

        /** Properties of a ScalarBatch. */
        interface $Properties {

            /** ScalarBatch number */
            number?: (number|null);

            /** ScalarBatch curves */
            curves?: (swarm.ScalarCurve.$Properties[]|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a ScalarBatch. */
        type $Shape = swarm.ScalarBatch.$Properties;
    }

    /**
     * Properties of a Scalars.
     * @deprecated Use swarm.Scalars.$Properties instead.
     */
    interface IScalars extends swarm.Scalars.$Properties {
    }

    /** Represents a Scalars. */
    class Scalars {

        /**
         * Constructs a new Scalars.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Scalars.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Scalars job. */
        job: string;

        /** Scalars attempt. */
        attempt: number;

        /** Scalars epoch. */
        epoch: number;

        /** Scalars number. */
        number: number;

        /** Scalars curves. */
        curves: swarm.ScalarCurve.$Properties[];

        /**
         * Encodes the specified Scalars message. Does not implicitly {@link swarm.Scalars.verify|verify} messages.
         * @param message Scalars message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Scalars.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a Scalars message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Scalars & swarm.Scalars.$Shape} Scalars
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Scalars & swarm.Scalars.$Shape;

        /**
         * Creates a plain object from a Scalars message. Also converts values to other types if specified.
         * @param message Scalars
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Scalars, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Scalars to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Scalars {

        /** Properties of a Scalars. */
        interface $Properties {

            /** Scalars job */
            job?: (string|null);

            /** Scalars attempt */
            attempt?: (number|null);

            /** Scalars epoch */
            epoch?: (number|null);

            /** Scalars number */
            number?: (number|null);

            /** Scalars curves */
            curves?: (swarm.ScalarCurve.$Properties[]|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a Scalars. */
        type $Shape = swarm.Scalars.$Properties;
    }

    /**
     * Properties of a Loss.
     * @deprecated Use swarm.Loss.$Properties instead.
     */
    interface ILoss extends swarm.Loss.$Properties {
    }

    /** Represents a Loss. */
    class Loss {

        /**
         * Constructs a new Loss.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Loss.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Loss peer. */
        peer: string;

        /** Loss cause. */
        cause: string;

        /** Loss detail. */
        detail: string;

        /** Loss reasonCode. */
        reasonCode?: (string|null);

        /** Loss lostEpoch. */
        lostEpoch?: (number|null);

        /**
         * Encodes the specified Loss message. Does not implicitly {@link swarm.Loss.verify|verify} messages.
         * @param message Loss message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Loss.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a Loss message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Loss & swarm.Loss.$Shape} Loss
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Loss & swarm.Loss.$Shape;

        /**
         * Creates a plain object from a Loss message. Also converts values to other types if specified.
         * @param message Loss
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Loss, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Loss to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Loss {

        /** Properties of a Loss. */
        interface $Properties {

            /** Loss peer */
            peer?: (string|null);

            /** Loss cause */
            cause?: (string|null);

            /** Loss detail */
            detail?: (string|null);

            /** Loss reasonCode */
            reasonCode?: (string|null);

            /** Loss lostEpoch */
            lostEpoch?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a Loss. */
        type $Shape = swarm.Loss.$Properties;
    }

    /**
     * Properties of a Members.
     * @deprecated Use swarm.Members.$Properties instead.
     */
    interface IMembers extends swarm.Members.$Properties {
    }

    /** Represents a Members. */
    class Members {

        /**
         * Constructs a new Members.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Members.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Members job. */
        job: string;

        /** Members attempt. */
        attempt: number;

        /** Members number. */
        number: number;

        /** Members lost. */
        lost: swarm.Loss.$Properties[];

        /**
         * Encodes the specified Members message. Does not implicitly {@link swarm.Members.verify|verify} messages.
         * @param message Members message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Members.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a Members message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Members & swarm.Members.$Shape} Members
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Members & swarm.Members.$Shape;

        /**
         * Creates a plain object from a Members message. Also converts values to other types if specified.
         * @param message Members
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Members, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Members to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Members {

        /** Properties of a Members. */
        interface $Properties {

            /** Members job */
            job?: (string|null);

            /** Members attempt */
            attempt?: (number|null);

            /** Members number */
            number?: (number|null);

            /** Members lost */
            lost?: (swarm.Loss.$Properties[]|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a Members. */
        type $Shape = swarm.Members.$Properties;
    }

    /**
     * Properties of a Finish.
     * @deprecated Use swarm.Finish.$Properties instead.
     */
    interface IFinish extends swarm.Finish.$Properties {
    }

    /** Represents a Finish. */
    class Finish {

        /**
         * Constructs a new Finish.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Finish.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Finish job. */
        job: string;

        /** Finish attempt. */
        attempt: number;

        /** Finish outcome. */
        outcome?: (swarm.Outcome.$Properties|null);

        /**
         * Encodes the specified Finish message. Does not implicitly {@link swarm.Finish.verify|verify} messages.
         * @param message Finish message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Finish.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a Finish message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Finish & swarm.Finish.$Shape} Finish
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Finish & swarm.Finish.$Shape;

        /**
         * Creates a plain object from a Finish message. Also converts values to other types if specified.
         * @param message Finish
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Finish, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Finish to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Finish {

        /** Properties of a Finish. */
        interface $Properties {

            /** Finish job */
            job?: (string|null);

            /** Finish attempt */
            attempt?: (number|null);

            /** Finish outcome */
            outcome?: (swarm.Outcome.$Properties|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a Finish. */
        type $Shape = swarm.Finish.$Properties;
    }

    /**
     * Properties of a Release.
     * @deprecated Use swarm.Release.$Properties instead.
     */
    interface IRelease extends swarm.Release.$Properties {
    }

    /** Represents a Release. */
    class Release {

        /**
         * Constructs a new Release.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Release.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Release job. */
        job: string;

        /** Release attempt. */
        attempt: number;

        /** Release cause. */
        cause: string;

        /** Release lostEpoch. */
        lostEpoch?: (number|null);

        /**
         * Encodes the specified Release message. Does not implicitly {@link swarm.Release.verify|verify} messages.
         * @param message Release message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Release.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a Release message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Release & swarm.Release.$Shape} Release
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Release & swarm.Release.$Shape;

        /**
         * Creates a plain object from a Release message. Also converts values to other types if specified.
         * @param message Release
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Release, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Release to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Release {

        /** Properties of a Release. */
        interface $Properties {

            /** Release job */
            job?: (string|null);

            /** Release attempt */
            attempt?: (number|null);

            /** Release cause */
            cause?: (string|null);

            /** Release lostEpoch */
            lostEpoch?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a Release. */
        type $Shape = swarm.Release.$Properties;
    }

    /**
     * Properties of a UsageReceipt.
     * @deprecated Use swarm.UsageReceipt.$Properties instead.
     */
    interface IUsageReceipt extends swarm.UsageReceipt.$Properties {
    }

    /** Represents a UsageReceipt. */
    class UsageReceipt {

        /**
         * Constructs a new UsageReceipt.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.UsageReceipt.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** UsageReceipt job. */
        job: string;

        /** UsageReceipt attempt. */
        attempt: number;

        /** UsageReceipt epoch. */
        epoch: number;

        /** UsageReceipt provider. */
        provider: string;

        /** UsageReceipt requester. */
        requester: string;

        /** UsageReceipt units. */
        units: string[];

        /** UsageReceipt startedAt. */
        startedAt: number;

        /** UsageReceipt endedAt. */
        endedAt: number;

        /** UsageReceipt unitMs. */
        unitMs: number;

        /** UsageReceipt signedUnitMs. */
        signedUnitMs: number;

        /** UsageReceipt priceMicroPerGpuHour. */
        priceMicroPerGpuHour: number;

        /** UsageReceipt amountMicro. */
        amountMicro: number;

        /** UsageReceipt cause. */
        cause: string;

        /** UsageReceipt unitTime. */
        unitTime: Uint8Array;

        /** UsageReceipt payment. */
        payment?: (swarm.Payment.$Properties|null);

        /**
         * Encodes the specified UsageReceipt message. Does not implicitly {@link swarm.UsageReceipt.verify|verify} messages.
         * @param message UsageReceipt message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.UsageReceipt.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a UsageReceipt message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.UsageReceipt & swarm.UsageReceipt.$Shape} UsageReceipt
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.UsageReceipt & swarm.UsageReceipt.$Shape;

        /**
         * Creates a plain object from a UsageReceipt message. Also converts values to other types if specified.
         * @param message UsageReceipt
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.UsageReceipt, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this UsageReceipt to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace UsageReceipt {

        /** Properties of a UsageReceipt. */
        interface $Properties {

            /** UsageReceipt job */
            job?: (string|null);

            /** UsageReceipt attempt */
            attempt?: (number|null);

            /** UsageReceipt epoch */
            epoch?: (number|null);

            /** UsageReceipt provider */
            provider?: (string|null);

            /** UsageReceipt requester */
            requester?: (string|null);

            /** UsageReceipt units */
            units?: (string[]|null);

            /** UsageReceipt startedAt */
            startedAt?: (number|null);

            /** UsageReceipt endedAt */
            endedAt?: (number|null);

            /** UsageReceipt unitMs */
            unitMs?: (number|null);

            /** UsageReceipt signedUnitMs */
            signedUnitMs?: (number|null);

            /** UsageReceipt priceMicroPerGpuHour */
            priceMicroPerGpuHour?: (number|null);

            /** UsageReceipt amountMicro */
            amountMicro?: (number|null);

            /** UsageReceipt cause */
            cause?: (string|null);

            /** UsageReceipt unitTime */
            unitTime?: (Uint8Array|null);

            /** UsageReceipt payment */
            payment?: (swarm.Payment.$Properties|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a UsageReceipt. */
        type $Shape = swarm.UsageReceipt.$Properties;
    }

    /**
     * Properties of a UnitTime.
     * @deprecated Use swarm.UnitTime.$Properties instead.
     */
    interface IUnitTime extends swarm.UnitTime.$Properties {
    }

    /** Represents a UnitTime. */
    class UnitTime {

        /**
         * Constructs a new UnitTime.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.UnitTime.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** UnitTime units. */
        units: string[];

        /** UnitTime commit. */
        commit: string;

        /** UnitTime sinceAt. */
        sinceAt: number;

        /** UnitTime untilAt. */
        untilAt: number;

        /**
         * Encodes the specified UnitTime message. Does not implicitly {@link swarm.UnitTime.verify|verify} messages.
         * @param message UnitTime message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.UnitTime.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a UnitTime message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.UnitTime & swarm.UnitTime.$Shape} UnitTime
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.UnitTime & swarm.UnitTime.$Shape;

        /**
         * Creates a plain object from a UnitTime message. Also converts values to other types if specified.
         * @param message UnitTime
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.UnitTime, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this UnitTime to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace UnitTime {

        /** Properties of a UnitTime. */
        interface $Properties {

            /** UnitTime units */
            units?: (string[]|null);

            /** UnitTime commit */
            commit?: (string|null);

            /** UnitTime sinceAt */
            sinceAt?: (number|null);

            /** UnitTime untilAt */
            untilAt?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a UnitTime. */
        type $Shape = swarm.UnitTime.$Properties;
    }

    /**
     * Properties of a BrokenPromise.
     * @deprecated Use swarm.BrokenPromise.$Properties instead.
     */
    interface IBrokenPromise extends swarm.BrokenPromise.$Properties {
    }

    /** Represents a BrokenPromise. */
    class BrokenPromise {

        /**
         * Constructs a new BrokenPromise.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.BrokenPromise.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** BrokenPromise one. */
        one: Uint8Array;

        /** BrokenPromise other. */
        other: Uint8Array;

        /**
         * Encodes the specified BrokenPromise message. Does not implicitly {@link swarm.BrokenPromise.verify|verify} messages.
         * @param message BrokenPromise message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.BrokenPromise.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a BrokenPromise message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.BrokenPromise & swarm.BrokenPromise.$Shape} BrokenPromise
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.BrokenPromise & swarm.BrokenPromise.$Shape;

        /**
         * Creates a plain object from a BrokenPromise message. Also converts values to other types if specified.
         * @param message BrokenPromise
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.BrokenPromise, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this BrokenPromise to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace BrokenPromise {

        /** Properties of a BrokenPromise. */
        interface $Properties {

            /** BrokenPromise one */
            one?: (Uint8Array|null);

            /** BrokenPromise other */
            other?: (Uint8Array|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a BrokenPromise. */
        type $Shape = swarm.BrokenPromise.$Properties;
    }

    /**
     * Properties of an Observed.
     * @deprecated Use swarm.Observed.$Properties instead.
     */
    interface IObserved extends swarm.Observed.$Properties {
    }

    /** Represents an Observed. */
    class Observed {

        /**
         * Constructs a new Observed.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Observed.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Observed hasGroup. */
        hasGroup: boolean;

        /** Observed isConfined. */
        isConfined: boolean;

        /** Observed reached. */
        reached: number[];

        /**
         * Encodes the specified Observed message. Does not implicitly {@link swarm.Observed.verify|verify} messages.
         * @param message Observed message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Observed.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes an Observed message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Observed & swarm.Observed.$Shape} Observed
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Observed & swarm.Observed.$Shape;

        /**
         * Creates a plain object from an Observed message. Also converts values to other types if specified.
         * @param message Observed
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Observed, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Observed to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Observed {

        /** Properties of an Observed. */
        interface $Properties {

            /** Observed hasGroup */
            hasGroup?: (boolean|null);

            /** Observed isConfined */
            isConfined?: (boolean|null);

            /** Observed reached */
            reached?: (number[]|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of an Observed. */
        type $Shape = swarm.Observed.$Properties;
    }

    /**
     * Properties of a LeaseEnd.
     * @deprecated Use swarm.LeaseEnd.$Properties instead.
     */
    interface ILeaseEnd extends swarm.LeaseEnd.$Properties {
    }

    /** Represents a LeaseEnd. */
    class LeaseEnd {

        /**
         * Constructs a new LeaseEnd.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.LeaseEnd.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** LeaseEnd job. */
        job: string;

        /** LeaseEnd attempt. */
        attempt: number;

        /** LeaseEnd epoch. */
        epoch: number;

        /** LeaseEnd cause. */
        cause: string;

        /** LeaseEnd detail. */
        detail: string;

        /** LeaseEnd output. */
        output?: (swarm.Blob.$Properties|null);

        /** LeaseEnd receipt. */
        receipt: Uint8Array;

        /** LeaseEnd apart. */
        apart: string;

        /** LeaseEnd lost. */
        lost: string;

        /** LeaseEnd reasonCode. */
        reasonCode?: (string|null);

        /** LeaseEnd observed. */
        observed?: (swarm.Observed.$Properties|null);

        /** LeaseEnd diagnosis. */
        diagnosis?: (swarm.Diagnosis.$Properties|null);

        /**
         * Encodes the specified LeaseEnd message. Does not implicitly {@link swarm.LeaseEnd.verify|verify} messages.
         * @param message LeaseEnd message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.LeaseEnd.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a LeaseEnd message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.LeaseEnd & swarm.LeaseEnd.$Shape} LeaseEnd
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.LeaseEnd & swarm.LeaseEnd.$Shape;

        /**
         * Creates a plain object from a LeaseEnd message. Also converts values to other types if specified.
         * @param message LeaseEnd
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.LeaseEnd, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this LeaseEnd to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace LeaseEnd {

        /** Properties of a LeaseEnd. */
        interface $Properties {

            /** LeaseEnd job */
            job?: (string|null);

            /** LeaseEnd attempt */
            attempt?: (number|null);

            /** LeaseEnd epoch */
            epoch?: (number|null);

            /** LeaseEnd cause */
            cause?: (string|null);

            /** LeaseEnd detail */
            detail?: (string|null);

            /** LeaseEnd output */
            output?: (swarm.Blob.$Properties|null);

            /** LeaseEnd receipt */
            receipt?: (Uint8Array|null);

            /** LeaseEnd apart */
            apart?: (string|null);

            /** LeaseEnd lost */
            lost?: (string|null);

            /** LeaseEnd reasonCode */
            reasonCode?: (string|null);

            /** LeaseEnd observed */
            observed?: (swarm.Observed.$Properties|null);

            /** LeaseEnd diagnosis */
            diagnosis?: (swarm.Diagnosis.$Properties|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a LeaseEnd. */
        type $Shape = swarm.LeaseEnd.$Properties;
    }

    /**
     * Properties of a ReceiptSignature.
     * @deprecated Use swarm.ReceiptSignature.$Properties instead.
     */
    interface IReceiptSignature extends swarm.ReceiptSignature.$Properties {
    }

    /** Represents a ReceiptSignature. */
    class ReceiptSignature {

        /**
         * Constructs a new ReceiptSignature.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.ReceiptSignature.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** ReceiptSignature receipt. */
        receipt: Uint8Array;

        /** ReceiptSignature speed. */
        speed: Uint8Array;

        /**
         * Encodes the specified ReceiptSignature message. Does not implicitly {@link swarm.ReceiptSignature.verify|verify} messages.
         * @param message ReceiptSignature message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.ReceiptSignature.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a ReceiptSignature message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.ReceiptSignature & swarm.ReceiptSignature.$Shape} ReceiptSignature
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.ReceiptSignature & swarm.ReceiptSignature.$Shape;

        /**
         * Creates a plain object from a ReceiptSignature message. Also converts values to other types if specified.
         * @param message ReceiptSignature
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.ReceiptSignature, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this ReceiptSignature to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace ReceiptSignature {

        /** Properties of a ReceiptSignature. */
        interface $Properties {

            /** ReceiptSignature receipt */
            receipt?: (Uint8Array|null);

            /** ReceiptSignature speed */
            speed?: (Uint8Array|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a ReceiptSignature. */
        type $Shape = swarm.ReceiptSignature.$Properties;
    }

    /**
     * Properties of a SpeedNote.
     * @deprecated Use swarm.SpeedNote.$Properties instead.
     */
    interface ISpeedNote extends swarm.SpeedNote.$Properties {
    }

    /** Represents a SpeedNote. */
    class SpeedNote {

        /**
         * Constructs a new SpeedNote.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.SpeedNote.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** SpeedNote provider. */
        provider: string;

        /** SpeedNote family. */
        family: string;

        /** SpeedNote gpu. */
        gpu: string;

        /** SpeedNote gpus. */
        gpus: number;

        /** SpeedNote stepsPerSecond. */
        stepsPerSecond: number;

        /**
         * Encodes the specified SpeedNote message. Does not implicitly {@link swarm.SpeedNote.verify|verify} messages.
         * @param message SpeedNote message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.SpeedNote.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a SpeedNote message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.SpeedNote & swarm.SpeedNote.$Shape} SpeedNote
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.SpeedNote & swarm.SpeedNote.$Shape;

        /**
         * Creates a plain object from a SpeedNote message. Also converts values to other types if specified.
         * @param message SpeedNote
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.SpeedNote, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this SpeedNote to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace SpeedNote {

        /** Properties of a SpeedNote. */
        interface $Properties {

            /** SpeedNote provider */
            provider?: (string|null);

            /** SpeedNote family */
            family?: (string|null);

            /** SpeedNote gpu */
            gpu?: (string|null);

            /** SpeedNote gpus */
            gpus?: (number|null);

            /** SpeedNote stepsPerSecond */
            stepsPerSecond?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a SpeedNote. */
        type $Shape = swarm.SpeedNote.$Properties;
    }

    /**
     * Properties of a LeaseEndAck.
     * @deprecated Use swarm.LeaseEndAck.$Properties instead.
     */
    interface ILeaseEndAck extends swarm.LeaseEndAck.$Properties {
    }

    /** Represents a LeaseEndAck. */
    class LeaseEndAck {

        /**
         * Constructs a new LeaseEndAck.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.LeaseEndAck.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** LeaseEndAck job. */
        job: string;

        /** LeaseEndAck attempt. */
        attempt: number;

        /** LeaseEndAck epoch. */
        epoch: number;

        /** LeaseEndAck signature. */
        signature: Uint8Array;

        /** LeaseEndAck dispute. */
        dispute: string;

        /** LeaseEndAck voucher. */
        voucher?: (swarm.Voucher.$Properties|null);

        /**
         * Encodes the specified LeaseEndAck message. Does not implicitly {@link swarm.LeaseEndAck.verify|verify} messages.
         * @param message LeaseEndAck message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.LeaseEndAck.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a LeaseEndAck message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.LeaseEndAck & swarm.LeaseEndAck.$Shape} LeaseEndAck
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.LeaseEndAck & swarm.LeaseEndAck.$Shape;

        /**
         * Creates a plain object from a LeaseEndAck message. Also converts values to other types if specified.
         * @param message LeaseEndAck
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.LeaseEndAck, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this LeaseEndAck to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace LeaseEndAck {

        /** Properties of a LeaseEndAck. */
        interface $Properties {

            /** LeaseEndAck job */
            job?: (string|null);

            /** LeaseEndAck attempt */
            attempt?: (number|null);

            /** LeaseEndAck epoch */
            epoch?: (number|null);

            /** LeaseEndAck signature */
            signature?: (Uint8Array|null);

            /** LeaseEndAck dispute */
            dispute?: (string|null);

            /** LeaseEndAck voucher */
            voucher?: (swarm.Voucher.$Properties|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a LeaseEndAck. */
        type $Shape = swarm.LeaseEndAck.$Properties;
    }

    /**
     * Properties of an Output.
     * @deprecated Use swarm.Output.$Properties instead.
     */
    interface IOutput extends swarm.Output.$Properties {
    }

    /** Represents an Output. */
    class Output {

        /**
         * Constructs a new Output.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Output.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Output peer. */
        peer: string;

        /** Output name. */
        name: string;

        /** Output blob. */
        blob?: (swarm.Blob.$Properties|null);

        /**
         * Encodes the specified Output message. Does not implicitly {@link swarm.Output.verify|verify} messages.
         * @param message Output message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Output.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes an Output message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Output & swarm.Output.$Shape} Output
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Output & swarm.Output.$Shape;

        /**
         * Creates a plain object from an Output message. Also converts values to other types if specified.
         * @param message Output
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Output, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Output to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Output {

        /** Properties of an Output. */
        interface $Properties {

            /** Output peer */
            peer?: (string|null);

            /** Output name */
            name?: (string|null);

            /** Output blob */
            blob?: (swarm.Blob.$Properties|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of an Output. */
        type $Shape = swarm.Output.$Properties;
    }

    /**
     * Properties of a Result.
     * @deprecated Use swarm.Result.$Properties instead.
     */
    interface IResult extends swarm.Result.$Properties {
    }

    /** Represents a Result. */
    class Result {

        /**
         * Constructs a new Result.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Result.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Result job. */
        job: string;

        /** Result attempt. */
        attempt: number;

        /** Result outcome. */
        outcome?: (swarm.Outcome.$Properties|null);

        /** Result outputs. */
        outputs: swarm.Output.$Properties[];

        /** Result log. */
        log?: (swarm.Blob.$Properties|null);

        /** Result holders. */
        holders: string[];

        /** Result lastReport. */
        lastReport?: (swarm.ProgramReport.$Properties|null);

        /** Result sync. */
        sync?: (swarm.SyncState.$Properties|null);

        /** Result scalars. */
        scalars?: (swarm.ScalarBatch.$Properties|null);

        /**
         * Encodes the specified Result message. Does not implicitly {@link swarm.Result.verify|verify} messages.
         * @param message Result message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Result.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a Result message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Result & swarm.Result.$Shape} Result
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Result & swarm.Result.$Shape;

        /**
         * Creates a plain object from a Result message. Also converts values to other types if specified.
         * @param message Result
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Result, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Result to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Result {

        /** Properties of a Result. */
        interface $Properties {

            /** Result job */
            job?: (string|null);

            /** Result attempt */
            attempt?: (number|null);

            /** Result outcome */
            outcome?: (swarm.Outcome.$Properties|null);

            /** Result outputs */
            outputs?: (swarm.Output.$Properties[]|null);

            /** Result log */
            log?: (swarm.Blob.$Properties|null);

            /** Result holders */
            holders?: (string[]|null);

            /** Result lastReport */
            lastReport?: (swarm.ProgramReport.$Properties|null);

            /** Result sync */
            sync?: (swarm.SyncState.$Properties|null);

            /** Result scalars */
            scalars?: (swarm.ScalarBatch.$Properties|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a Result. */
        type $Shape = swarm.Result.$Properties;
    }

    /**
     * Properties of a ResultAck.
     * @deprecated Use swarm.ResultAck.$Properties instead.
     */
    interface IResultAck extends swarm.ResultAck.$Properties {
    }

    /** Represents a ResultAck. */
    class ResultAck {

        /**
         * Constructs a new ResultAck.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.ResultAck.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** ResultAck job. */
        job: string;

        /** ResultAck attempt. */
        attempt: number;

        /**
         * Encodes the specified ResultAck message. Does not implicitly {@link swarm.ResultAck.verify|verify} messages.
         * @param message ResultAck message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.ResultAck.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a ResultAck message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.ResultAck & swarm.ResultAck.$Shape} ResultAck
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.ResultAck & swarm.ResultAck.$Shape;

        /**
         * Creates a plain object from a ResultAck message. Also converts values to other types if specified.
         * @param message ResultAck
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.ResultAck, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this ResultAck to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace ResultAck {

        /** Properties of a ResultAck. */
        interface $Properties {

            /** ResultAck job */
            job?: (string|null);

            /** ResultAck attempt */
            attempt?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a ResultAck. */
        type $Shape = swarm.ResultAck.$Properties;
    }

    /**
     * Properties of a StatusAsk.
     * @deprecated Use swarm.StatusAsk.$Properties instead.
     */
    interface IStatusAsk extends swarm.StatusAsk.$Properties {
    }

    /** Represents a StatusAsk. */
    class StatusAsk {

        /**
         * Constructs a new StatusAsk.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.StatusAsk.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** StatusAsk job. */
        job: string;

        /** StatusAsk attempt. */
        attempt: number;

        /** StatusAsk poolProvider. */
        poolProvider?: (string|null);

        /**
         * Encodes the specified StatusAsk message. Does not implicitly {@link swarm.StatusAsk.verify|verify} messages.
         * @param message StatusAsk message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.StatusAsk.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a StatusAsk message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.StatusAsk & swarm.StatusAsk.$Shape} StatusAsk
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.StatusAsk & swarm.StatusAsk.$Shape;

        /**
         * Creates a plain object from a StatusAsk message. Also converts values to other types if specified.
         * @param message StatusAsk
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.StatusAsk, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this StatusAsk to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace StatusAsk {

        /** Properties of a StatusAsk. */
        interface $Properties {

            /** StatusAsk job */
            job?: (string|null);

            /** StatusAsk attempt */
            attempt?: (number|null);

            /** StatusAsk poolProvider */
            poolProvider?: (string|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a StatusAsk. */
        type $Shape = swarm.StatusAsk.$Properties;
    }

    /**
     * Properties of an AdvertRequest.
     * @deprecated Use swarm.AdvertRequest.$Properties instead.
     */
    interface IAdvertRequest extends swarm.AdvertRequest.$Properties {
    }

    /** Represents an AdvertRequest. */
    class AdvertRequest {

        /**
         * Constructs a new AdvertRequest.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.AdvertRequest.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** AdvertRequest put. */
        put?: (swarm.AdvertPut.$Properties|null);

        /** AdvertRequest get. */
        get?: (swarm.AdvertGet.$Properties|null);

        /**
         * Encodes the specified AdvertRequest message. Does not implicitly {@link swarm.AdvertRequest.verify|verify} messages.
         * @param message AdvertRequest message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.AdvertRequest.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes an AdvertRequest message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.AdvertRequest & swarm.AdvertRequest.$Shape} AdvertRequest
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.AdvertRequest & swarm.AdvertRequest.$Shape;

        /**
         * Creates a plain object from an AdvertRequest message. Also converts values to other types if specified.
         * @param message AdvertRequest
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.AdvertRequest, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this AdvertRequest to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace AdvertRequest {

        /** Properties of an AdvertRequest. */
        interface $Properties {

            /** AdvertRequest put */
            put?: (swarm.AdvertPut.$Properties|null);

            /** AdvertRequest get */
            get?: (swarm.AdvertGet.$Properties|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of an AdvertRequest. */
        type $Shape = swarm.AdvertRequest.$Properties;
    }

    /**
     * Properties of an AdvertPut.
     * @deprecated Use swarm.AdvertPut.$Properties instead.
     */
    interface IAdvertPut extends swarm.AdvertPut.$Properties {
    }

    /** Represents an AdvertPut. */
    class AdvertPut {

        /**
         * Constructs a new AdvertPut.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.AdvertPut.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** AdvertPut keys. */
        keys: string[];

        /** AdvertPut advert. */
        advert: Uint8Array;

        /**
         * Encodes the specified AdvertPut message. Does not implicitly {@link swarm.AdvertPut.verify|verify} messages.
         * @param message AdvertPut message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.AdvertPut.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes an AdvertPut message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.AdvertPut & swarm.AdvertPut.$Shape} AdvertPut
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.AdvertPut & swarm.AdvertPut.$Shape;

        /**
         * Creates a plain object from an AdvertPut message. Also converts values to other types if specified.
         * @param message AdvertPut
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.AdvertPut, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this AdvertPut to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace AdvertPut {

        /** Properties of an AdvertPut. */
        interface $Properties {

            /** AdvertPut keys */
            keys?: (string[]|null);

            /** AdvertPut advert */
            advert?: (Uint8Array|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of an AdvertPut. */
        type $Shape = swarm.AdvertPut.$Properties;
    }

    /**
     * Properties of an AdvertGet.
     * @deprecated Use swarm.AdvertGet.$Properties instead.
     */
    interface IAdvertGet extends swarm.AdvertGet.$Properties {
    }

    /** Represents an AdvertGet. */
    class AdvertGet {

        /**
         * Constructs a new AdvertGet.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.AdvertGet.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** AdvertGet keys. */
        keys: string[];

        /** AdvertGet needs. */
        needs?: (swarm.Requirements.$Properties|null);

        /** AdvertGet limit. */
        limit: number;

        /** AdvertGet cursor. */
        cursor: string;

        /** AdvertGet sample. */
        sample?: (swarm.AdvertSample.$Properties|null);

        /**
         * Encodes the specified AdvertGet message. Does not implicitly {@link swarm.AdvertGet.verify|verify} messages.
         * @param message AdvertGet message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.AdvertGet.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes an AdvertGet message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.AdvertGet & swarm.AdvertGet.$Shape} AdvertGet
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.AdvertGet & swarm.AdvertGet.$Shape;

        /**
         * Creates a plain object from an AdvertGet message. Also converts values to other types if specified.
         * @param message AdvertGet
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.AdvertGet, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this AdvertGet to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace AdvertGet {

        /** Properties of an AdvertGet. */
        interface $Properties {

            /** AdvertGet keys */
            keys?: (string[]|null);

            /** AdvertGet needs */
            needs?: (swarm.Requirements.$Properties|null);

            /** AdvertGet limit */
            limit?: (number|null);

            /** AdvertGet cursor */
            cursor?: (string|null);

            /** AdvertGet sample */
            sample?: (swarm.AdvertSample.$Properties|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of an AdvertGet. */
        type $Shape = swarm.AdvertGet.$Properties;
    }

    /**
     * Properties of an AdvertSample.
     * @deprecated Use swarm.AdvertSample.$Properties instead.
     */
    interface IAdvertSample extends swarm.AdvertSample.$Properties {
    }

    /** Represents an AdvertSample. */
    class AdvertSample {

        /**
         * Constructs a new AdvertSample.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.AdvertSample.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** AdvertSample allUpTo. */
        allUpTo: number;

        /** AdvertSample cheapestFirst. */
        cheapestFirst: boolean;

        /**
         * Encodes the specified AdvertSample message. Does not implicitly {@link swarm.AdvertSample.verify|verify} messages.
         * @param message AdvertSample message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.AdvertSample.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes an AdvertSample message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.AdvertSample & swarm.AdvertSample.$Shape} AdvertSample
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.AdvertSample & swarm.AdvertSample.$Shape;

        /**
         * Creates a plain object from an AdvertSample message. Also converts values to other types if specified.
         * @param message AdvertSample
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.AdvertSample, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this AdvertSample to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace AdvertSample {

        /** Properties of an AdvertSample. */
        interface $Properties {

            /** AdvertSample allUpTo */
            allUpTo?: (number|null);

            /** AdvertSample cheapestFirst */
            cheapestFirst?: (boolean|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of an AdvertSample. */
        type $Shape = swarm.AdvertSample.$Properties;
    }

    /**
     * Properties of an AdvertRefusal.
     * @deprecated Use swarm.AdvertRefusal.$Properties instead.
     */
    interface IAdvertRefusal extends swarm.AdvertRefusal.$Properties {
    }

    /** Represents an AdvertRefusal. */
    class AdvertRefusal {

        /**
         * Constructs a new AdvertRefusal.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.AdvertRefusal.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** AdvertRefusal key. */
        key: string;

        /** AdvertRefusal reason. */
        reason: string;

        /**
         * Encodes the specified AdvertRefusal message. Does not implicitly {@link swarm.AdvertRefusal.verify|verify} messages.
         * @param message AdvertRefusal message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.AdvertRefusal.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes an AdvertRefusal message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.AdvertRefusal & swarm.AdvertRefusal.$Shape} AdvertRefusal
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.AdvertRefusal & swarm.AdvertRefusal.$Shape;

        /**
         * Creates a plain object from an AdvertRefusal message. Also converts values to other types if specified.
         * @param message AdvertRefusal
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.AdvertRefusal, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this AdvertRefusal to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace AdvertRefusal {

        /** Properties of an AdvertRefusal. */
        interface $Properties {

            /** AdvertRefusal key */
            key?: (string|null);

            /** AdvertRefusal reason */
            reason?: (string|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of an AdvertRefusal. */
        type $Shape = swarm.AdvertRefusal.$Properties;
    }

    /**
     * Properties of an AdvertReply.
     * @deprecated Use swarm.AdvertReply.$Properties instead.
     */
    interface IAdvertReply extends swarm.AdvertReply.$Properties {
    }

    /** Represents an AdvertReply. */
    class AdvertReply {

        /**
         * Constructs a new AdvertReply.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.AdvertReply.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** AdvertReply stored. */
        stored: string[];

        /** AdvertReply refused. */
        refused: swarm.AdvertRefusal.$Properties[];

        /** AdvertReply adverts. */
        adverts: Uint8Array[];

        /** AdvertReply seen. */
        seen: number;

        /** AdvertReply matched. */
        matched: number;

        /** AdvertReply cursor. */
        cursor: string;

        /**
         * Encodes the specified AdvertReply message. Does not implicitly {@link swarm.AdvertReply.verify|verify} messages.
         * @param message AdvertReply message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.AdvertReply.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes an AdvertReply message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.AdvertReply & swarm.AdvertReply.$Shape} AdvertReply
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.AdvertReply & swarm.AdvertReply.$Shape;

        /**
         * Creates a plain object from an AdvertReply message. Also converts values to other types if specified.
         * @param message AdvertReply
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.AdvertReply, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this AdvertReply to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace AdvertReply {

        /** Properties of an AdvertReply. */
        interface $Properties {

            /** AdvertReply stored */
            stored?: (string[]|null);

            /** AdvertReply refused */
            refused?: (swarm.AdvertRefusal.$Properties[]|null);

            /** AdvertReply adverts */
            adverts?: (Uint8Array[]|null);

            /** AdvertReply seen */
            seen?: (number|null);

            /** AdvertReply matched */
            matched?: (number|null);

            /** AdvertReply cursor */
            cursor?: (string|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of an AdvertReply. */
        type $Shape = swarm.AdvertReply.$Properties;
    }

    /**
     * Properties of a BlobChunk.
     * @deprecated Use swarm.BlobChunk.$Properties instead.
     */
    interface IBlobChunk extends swarm.BlobChunk.$Properties {
    }

    /** Represents a BlobChunk. */
    class BlobChunk {

        /**
         * Constructs a new BlobChunk.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.BlobChunk.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** BlobChunk sha256. */
        sha256: Uint8Array;

        /** BlobChunk length. */
        length: number;

        /**
         * Encodes the specified BlobChunk message. Does not implicitly {@link swarm.BlobChunk.verify|verify} messages.
         * @param message BlobChunk message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.BlobChunk.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a BlobChunk message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.BlobChunk & swarm.BlobChunk.$Shape} BlobChunk
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.BlobChunk & swarm.BlobChunk.$Shape;

        /**
         * Creates a plain object from a BlobChunk message. Also converts values to other types if specified.
         * @param message BlobChunk
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.BlobChunk, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this BlobChunk to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace BlobChunk {

        /** Properties of a BlobChunk. */
        interface $Properties {

            /** BlobChunk sha256 */
            sha256?: (Uint8Array|null);

            /** BlobChunk length */
            length?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a BlobChunk. */
        type $Shape = swarm.BlobChunk.$Properties;
    }

    /**
     * Properties of a BlobFile.
     * @deprecated Use swarm.BlobFile.$Properties instead.
     */
    interface IBlobFile extends swarm.BlobFile.$Properties {
    }

    /** Represents a BlobFile. */
    class BlobFile {

        /**
         * Constructs a new BlobFile.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.BlobFile.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** BlobFile path. */
        path: string;

        /** BlobFile sizeBytes. */
        sizeBytes: number;

        /** BlobFile chunks. */
        chunks: swarm.BlobChunk.$Properties[];

        /** BlobFile sha256. */
        sha256: Uint8Array;

        /** BlobFile etag. */
        etag: string;

        /** BlobFile mtimeUs. */
        mtimeUs: number;

        /** BlobFile mode. */
        mode: number;

        /**
         * Encodes the specified BlobFile message. Does not implicitly {@link swarm.BlobFile.verify|verify} messages.
         * @param message BlobFile message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.BlobFile.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a BlobFile message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.BlobFile & swarm.BlobFile.$Shape} BlobFile
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.BlobFile & swarm.BlobFile.$Shape;

        /**
         * Creates a plain object from a BlobFile message. Also converts values to other types if specified.
         * @param message BlobFile
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.BlobFile, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this BlobFile to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace BlobFile {

        /** Properties of a BlobFile. */
        interface $Properties {

            /** BlobFile path */
            path?: (string|null);

            /** BlobFile sizeBytes */
            sizeBytes?: (number|null);

            /** BlobFile chunks */
            chunks?: (swarm.BlobChunk.$Properties[]|null);

            /** BlobFile sha256 */
            sha256?: (Uint8Array|null);

            /** BlobFile etag */
            etag?: (string|null);

            /** BlobFile mtimeUs */
            mtimeUs?: (number|null);

            /** BlobFile mode */
            mode?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a BlobFile. */
        type $Shape = swarm.BlobFile.$Properties;
    }

    /**
     * Properties of a BlobEntry.
     * @deprecated Use swarm.BlobEntry.$Properties instead.
     */
    interface IBlobEntry extends swarm.BlobEntry.$Properties {
    }

    /** Represents a BlobEntry. */
    class BlobEntry {

        /**
         * Constructs a new BlobEntry.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.BlobEntry.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** BlobEntry path. */
        path: string;

        /** BlobEntry target. */
        target: string;

        /** BlobEntry mtimeUs. */
        mtimeUs: number;

        /** BlobEntry mode. */
        mode: number;

        /**
         * Encodes the specified BlobEntry message. Does not implicitly {@link swarm.BlobEntry.verify|verify} messages.
         * @param message BlobEntry message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.BlobEntry.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a BlobEntry message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.BlobEntry & swarm.BlobEntry.$Shape} BlobEntry
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.BlobEntry & swarm.BlobEntry.$Shape;

        /**
         * Creates a plain object from a BlobEntry message. Also converts values to other types if specified.
         * @param message BlobEntry
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.BlobEntry, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this BlobEntry to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace BlobEntry {

        /** Properties of a BlobEntry. */
        interface $Properties {

            /** BlobEntry path */
            path?: (string|null);

            /** BlobEntry target */
            target?: (string|null);

            /** BlobEntry mtimeUs */
            mtimeUs?: (number|null);

            /** BlobEntry mode */
            mode?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a BlobEntry. */
        type $Shape = swarm.BlobEntry.$Properties;
    }

    /**
     * Properties of a BlobManifest.
     * @deprecated Use swarm.BlobManifest.$Properties instead.
     */
    interface IBlobManifest extends swarm.BlobManifest.$Properties {
    }

    /** Represents a BlobManifest. */
    class BlobManifest {

        /**
         * Constructs a new BlobManifest.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.BlobManifest.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** BlobManifest name. */
        name: string;

        /** BlobManifest sizeBytes. */
        sizeBytes: number;

        /** BlobManifest chunker. */
        chunker: string;

        /** BlobManifest files. */
        files: swarm.BlobFile.$Properties[];

        /** BlobManifest hub. */
        hub: string;

        /** BlobManifest store. */
        store: string;

        /** BlobManifest entries. */
        entries: swarm.BlobEntry.$Properties[];

        /**
         * Encodes the specified BlobManifest message. Does not implicitly {@link swarm.BlobManifest.verify|verify} messages.
         * @param message BlobManifest message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.BlobManifest.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a BlobManifest message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.BlobManifest & swarm.BlobManifest.$Shape} BlobManifest
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.BlobManifest & swarm.BlobManifest.$Shape;

        /**
         * Creates a plain object from a BlobManifest message. Also converts values to other types if specified.
         * @param message BlobManifest
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.BlobManifest, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this BlobManifest to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace BlobManifest {

        /** Properties of a BlobManifest. */
        interface $Properties {

            /** BlobManifest name */
            name?: (string|null);

            /** BlobManifest sizeBytes */
            sizeBytes?: (number|null);

            /** BlobManifest chunker */
            chunker?: (string|null);

            /** BlobManifest files */
            files?: (swarm.BlobFile.$Properties[]|null);

            /** BlobManifest hub */
            hub?: (string|null);

            /** BlobManifest store */
            store?: (string|null);

            /** BlobManifest entries */
            entries?: (swarm.BlobEntry.$Properties[]|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a BlobManifest. */
        type $Shape = swarm.BlobManifest.$Properties;
    }

    /**
     * Properties of a BlobRange.
     * @deprecated Use swarm.BlobRange.$Properties instead.
     */
    interface IBlobRange extends swarm.BlobRange.$Properties {
    }

    /** Represents a BlobRange. */
    class BlobRange {

        /**
         * Constructs a new BlobRange.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.BlobRange.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** BlobRange first. */
        first: number;

        /** BlobRange count. */
        count: number;

        /**
         * Encodes the specified BlobRange message. Does not implicitly {@link swarm.BlobRange.verify|verify} messages.
         * @param message BlobRange message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.BlobRange.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a BlobRange message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.BlobRange & swarm.BlobRange.$Shape} BlobRange
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.BlobRange & swarm.BlobRange.$Shape;

        /**
         * Creates a plain object from a BlobRange message. Also converts values to other types if specified.
         * @param message BlobRange
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.BlobRange, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this BlobRange to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace BlobRange {

        /** Properties of a BlobRange. */
        interface $Properties {

            /** BlobRange first */
            first?: (number|null);

            /** BlobRange count */
            count?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a BlobRange. */
        type $Shape = swarm.BlobRange.$Properties;
    }

    /**
     * Properties of a BlobRequest.
     * @deprecated Use swarm.BlobRequest.$Properties instead.
     */
    interface IBlobRequest extends swarm.BlobRequest.$Properties {
    }

    /** Represents a BlobRequest. */
    class BlobRequest {

        /**
         * Constructs a new BlobRequest.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.BlobRequest.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** BlobRequest kind. */
        kind: string;

        /** BlobRequest job. */
        job: string;

        /** BlobRequest attempt. */
        attempt: number;

        /** BlobRequest address. */
        address: string;

        /** BlobRequest manifest. */
        manifest: boolean;

        /** BlobRequest have. */
        have: boolean;

        /** BlobRequest chunks. */
        chunks: swarm.BlobRange.$Properties[];

        /** BlobRequest links. */
        links: number[];

        /**
         * Encodes the specified BlobRequest message. Does not implicitly {@link swarm.BlobRequest.verify|verify} messages.
         * @param message BlobRequest message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.BlobRequest.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a BlobRequest message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.BlobRequest & swarm.BlobRequest.$Shape} BlobRequest
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.BlobRequest & swarm.BlobRequest.$Shape;

        /**
         * Creates a plain object from a BlobRequest message. Also converts values to other types if specified.
         * @param message BlobRequest
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.BlobRequest, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this BlobRequest to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace BlobRequest {

        /** Properties of a BlobRequest. */
        interface $Properties {

            /** BlobRequest kind */
            kind?: (string|null);

            /** BlobRequest job */
            job?: (string|null);

            /** BlobRequest attempt */
            attempt?: (number|null);

            /** BlobRequest address */
            address?: (string|null);

            /** BlobRequest manifest */
            manifest?: (boolean|null);

            /** BlobRequest have */
            have?: (boolean|null);

            /** BlobRequest chunks */
            chunks?: (swarm.BlobRange.$Properties[]|null);

            /** BlobRequest links */
            links?: (number[]|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a BlobRequest. */
        type $Shape = swarm.BlobRequest.$Properties;
    }

    /**
     * Properties of a BlobReply.
     * @deprecated Use swarm.BlobReply.$Properties instead.
     */
    interface IBlobReply extends swarm.BlobReply.$Properties {
    }

    /** Represents a BlobReply. */
    class BlobReply {

        /**
         * Constructs a new BlobReply.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.BlobReply.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** BlobReply code. */
        code: string;

        /** BlobReply message. */
        message: string;

        /** BlobReply manifest. */
        manifest: Uint8Array;

        /** BlobReply have. */
        have: Uint8Array;

        /** BlobReply links. */
        links: string[];

        /**
         * Encodes the specified BlobReply message. Does not implicitly {@link swarm.BlobReply.verify|verify} messages.
         * @param message BlobReply message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.BlobReply.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a BlobReply message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.BlobReply & swarm.BlobReply.$Shape} BlobReply
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.BlobReply & swarm.BlobReply.$Shape;

        /**
         * Creates a plain object from a BlobReply message. Also converts values to other types if specified.
         * @param message BlobReply
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.BlobReply, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this BlobReply to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace BlobReply {

        /** Properties of a BlobReply. */
        interface $Properties {

            /** BlobReply code */
            code?: (string|null);

            /** BlobReply message */
            message?: (string|null);

            /** BlobReply manifest */
            manifest?: (Uint8Array|null);

            /** BlobReply have */
            have?: (Uint8Array|null);

            /** BlobReply links */
            links?: (string[]|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a BlobReply. */
        type $Shape = swarm.BlobReply.$Properties;
    }

    /**
     * Properties of a NetworkSeed.
     * @deprecated Use swarm.NetworkSeed.$Properties instead.
     */
    interface INetworkSeed extends swarm.NetworkSeed.$Properties {
    }

    /** Represents a NetworkSeed. */
    class NetworkSeed {

        /**
         * Constructs a new NetworkSeed.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.NetworkSeed.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** NetworkSeed peer. */
        peer: Uint8Array;

        /** NetworkSeed address. */
        address: string;

        /**
         * Encodes the specified NetworkSeed message. Does not implicitly {@link swarm.NetworkSeed.verify|verify} messages.
         * @param message NetworkSeed message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.NetworkSeed.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a NetworkSeed message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.NetworkSeed & swarm.NetworkSeed.$Shape} NetworkSeed
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.NetworkSeed & swarm.NetworkSeed.$Shape;

        /**
         * Creates a plain object from a NetworkSeed message. Also converts values to other types if specified.
         * @param message NetworkSeed
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.NetworkSeed, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this NetworkSeed to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace NetworkSeed {

        /** Properties of a NetworkSeed. */
        interface $Properties {

            /** NetworkSeed peer */
            peer?: (Uint8Array|null);

            /** NetworkSeed address */
            address?: (string|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a NetworkSeed. */
        type $Shape = swarm.NetworkSeed.$Properties;
    }

    /**
     * Properties of a NetworkRules.
     * @deprecated Use swarm.NetworkRules.$Properties instead.
     */
    interface INetworkRules extends swarm.NetworkRules.$Properties {
    }

    /** Represents a NetworkRules. */
    class NetworkRules {

        /**
         * Constructs a new NetworkRules.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.NetworkRules.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** NetworkRules strangersPercent. */
        strangersPercent: number;

        /**
         * Encodes the specified NetworkRules message. Does not implicitly {@link swarm.NetworkRules.verify|verify} messages.
         * @param message NetworkRules message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.NetworkRules.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a NetworkRules message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.NetworkRules & swarm.NetworkRules.$Shape} NetworkRules
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.NetworkRules & swarm.NetworkRules.$Shape;

        /**
         * Creates a plain object from a NetworkRules message. Also converts values to other types if specified.
         * @param message NetworkRules
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.NetworkRules, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this NetworkRules to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace NetworkRules {

        /** Properties of a NetworkRules. */
        interface $Properties {

            /** NetworkRules strangersPercent */
            strangersPercent?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a NetworkRules. */
        type $Shape = swarm.NetworkRules.$Properties;
    }

    /**
     * Properties of a NetworkFile.
     * @deprecated Use swarm.NetworkFile.$Properties instead.
     */
    interface INetworkFile extends swarm.NetworkFile.$Properties {
    }

    /** Represents a NetworkFile. */
    class NetworkFile {

        /**
         * Constructs a new NetworkFile.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.NetworkFile.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** NetworkFile network. */
        network: string;

        /** NetworkFile version. */
        version: number;

        /** NetworkFile madeAt. */
        madeAt: number;

        /** NetworkFile endsAt. */
        endsAt: number;

        /** NetworkFile keepers. */
        keepers: Uint8Array[];

        /** NetworkFile threshold. */
        threshold: number;

        /** NetworkFile seeds. */
        seeds: swarm.NetworkSeed.$Properties[];

        /** NetworkFile rules. */
        rules?: (swarm.NetworkRules.$Properties|null);

        /** NetworkFile exclusions. */
        exclusions: Uint8Array;

        /**
         * Encodes the specified NetworkFile message. Does not implicitly {@link swarm.NetworkFile.verify|verify} messages.
         * @param message NetworkFile message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.NetworkFile.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a NetworkFile message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.NetworkFile & swarm.NetworkFile.$Shape} NetworkFile
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.NetworkFile & swarm.NetworkFile.$Shape;

        /**
         * Creates a plain object from a NetworkFile message. Also converts values to other types if specified.
         * @param message NetworkFile
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.NetworkFile, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this NetworkFile to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace NetworkFile {

        /** Properties of a NetworkFile. */
        interface $Properties {

            /** NetworkFile network */
            network?: (string|null);

            /** NetworkFile version */
            version?: (number|null);

            /** NetworkFile madeAt */
            madeAt?: (number|null);

            /** NetworkFile endsAt */
            endsAt?: (number|null);

            /** NetworkFile keepers */
            keepers?: (Uint8Array[]|null);

            /** NetworkFile threshold */
            threshold?: (number|null);

            /** NetworkFile seeds */
            seeds?: (swarm.NetworkSeed.$Properties[]|null);

            /** NetworkFile rules */
            rules?: (swarm.NetworkRules.$Properties|null);

            /** NetworkFile exclusions */
            exclusions?: (Uint8Array|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a NetworkFile. */
        type $Shape = swarm.NetworkFile.$Properties;
    }

    /**
     * Properties of an Exclusion.
     * @deprecated Use swarm.Exclusion.$Properties instead.
     */
    interface IExclusion extends swarm.Exclusion.$Properties {
    }

    /** Represents an Exclusion. */
    class Exclusion {

        /**
         * Constructs a new Exclusion.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.Exclusion.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** Exclusion peer. */
        peer: string;

        /** Exclusion why. */
        why: string;

        /** Exclusion until. */
        until: number;

        /** Exclusion proof. */
        proof: Uint8Array;

        /**
         * Encodes the specified Exclusion message. Does not implicitly {@link swarm.Exclusion.verify|verify} messages.
         * @param message Exclusion message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.Exclusion.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes an Exclusion message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.Exclusion & swarm.Exclusion.$Shape} Exclusion
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.Exclusion & swarm.Exclusion.$Shape;

        /**
         * Creates a plain object from an Exclusion message. Also converts values to other types if specified.
         * @param message Exclusion
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.Exclusion, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this Exclusion to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace Exclusion {

        /** Properties of an Exclusion. */
        interface $Properties {

            /** Exclusion peer */
            peer?: (string|null);

            /** Exclusion why */
            why?: (string|null);

            /** Exclusion until */
            until?: (number|null);

            /** Exclusion proof */
            proof?: (Uint8Array|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of an Exclusion. */
        type $Shape = swarm.Exclusion.$Properties;
    }

    /**
     * Properties of an ExclusionList.
     * @deprecated Use swarm.ExclusionList.$Properties instead.
     */
    interface IExclusionList extends swarm.ExclusionList.$Properties {
    }

    /** Represents an ExclusionList. */
    class ExclusionList {

        /**
         * Constructs a new ExclusionList.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.ExclusionList.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** ExclusionList exclusions. */
        exclusions: swarm.Exclusion.$Properties[];

        /**
         * Encodes the specified ExclusionList message. Does not implicitly {@link swarm.ExclusionList.verify|verify} messages.
         * @param message ExclusionList message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.ExclusionList.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes an ExclusionList message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.ExclusionList & swarm.ExclusionList.$Shape} ExclusionList
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.ExclusionList & swarm.ExclusionList.$Shape;

        /**
         * Creates a plain object from an ExclusionList message. Also converts values to other types if specified.
         * @param message ExclusionList
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.ExclusionList, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this ExclusionList to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace ExclusionList {

        /** Properties of an ExclusionList. */
        interface $Properties {

            /** ExclusionList exclusions */
            exclusions?: (swarm.Exclusion.$Properties[]|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of an ExclusionList. */
        type $Shape = swarm.ExclusionList.$Properties;
    }

    /**
     * Properties of a SignedNetworkFile.
     * @deprecated Use swarm.SignedNetworkFile.$Properties instead.
     */
    interface ISignedNetworkFile extends swarm.SignedNetworkFile.$Properties {
    }

    /** Represents a SignedNetworkFile. */
    class SignedNetworkFile {

        /**
         * Constructs a new SignedNetworkFile.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.SignedNetworkFile.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** SignedNetworkFile file. */
        file: Uint8Array;

        /** SignedNetworkFile signatures. */
        signatures: Uint8Array[];

        /** SignedNetworkFile exclusions. */
        exclusions: Uint8Array;

        /** SignedNetworkFile before. */
        before: Uint8Array;

        /**
         * Encodes the specified SignedNetworkFile message. Does not implicitly {@link swarm.SignedNetworkFile.verify|verify} messages.
         * @param message SignedNetworkFile message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.SignedNetworkFile.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a SignedNetworkFile message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.SignedNetworkFile & swarm.SignedNetworkFile.$Shape} SignedNetworkFile
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.SignedNetworkFile & swarm.SignedNetworkFile.$Shape;

        /**
         * Creates a plain object from a SignedNetworkFile message. Also converts values to other types if specified.
         * @param message SignedNetworkFile
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.SignedNetworkFile, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this SignedNetworkFile to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace SignedNetworkFile {

        /** Properties of a SignedNetworkFile. */
        interface $Properties {

            /** SignedNetworkFile file */
            file?: (Uint8Array|null);

            /** SignedNetworkFile signatures */
            signatures?: (Uint8Array[]|null);

            /** SignedNetworkFile exclusions */
            exclusions?: (Uint8Array|null);

            /** SignedNetworkFile before */
            before?: (Uint8Array|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a SignedNetworkFile. */
        type $Shape = swarm.SignedNetworkFile.$Properties;
    }

    /**
     * Properties of a NetworkFileAsk.
     * @deprecated Use swarm.NetworkFileAsk.$Properties instead.
     */
    interface INetworkFileAsk extends swarm.NetworkFileAsk.$Properties {
    }

    /** Represents a NetworkFileAsk. */
    class NetworkFileAsk {

        /**
         * Constructs a new NetworkFileAsk.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.NetworkFileAsk.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** NetworkFileAsk version. */
        version: number;

        /** NetworkFileAsk exclusions. */
        exclusions: boolean;

        /**
         * Encodes the specified NetworkFileAsk message. Does not implicitly {@link swarm.NetworkFileAsk.verify|verify} messages.
         * @param message NetworkFileAsk message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.NetworkFileAsk.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a NetworkFileAsk message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.NetworkFileAsk & swarm.NetworkFileAsk.$Shape} NetworkFileAsk
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.NetworkFileAsk & swarm.NetworkFileAsk.$Shape;

        /**
         * Creates a plain object from a NetworkFileAsk message. Also converts values to other types if specified.
         * @param message NetworkFileAsk
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.NetworkFileAsk, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this NetworkFileAsk to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace NetworkFileAsk {

        /** Properties of a NetworkFileAsk. */
        interface $Properties {

            /** NetworkFileAsk version */
            version?: (number|null);

            /** NetworkFileAsk exclusions */
            exclusions?: (boolean|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a NetworkFileAsk. */
        type $Shape = swarm.NetworkFileAsk.$Properties;
    }

    /**
     * Properties of a NetworkFileAnswer.
     * @deprecated Use swarm.NetworkFileAnswer.$Properties instead.
     */
    interface INetworkFileAnswer extends swarm.NetworkFileAnswer.$Properties {
    }

    /** Represents a NetworkFileAnswer. */
    class NetworkFileAnswer {

        /**
         * Constructs a new NetworkFileAnswer.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.NetworkFileAnswer.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** NetworkFileAnswer version. */
        version: number;

        /** NetworkFileAnswer files. */
        files: Uint8Array[];

        /** NetworkFileAnswer exclusions. */
        exclusions: Uint8Array;

        /**
         * Encodes the specified NetworkFileAnswer message. Does not implicitly {@link swarm.NetworkFileAnswer.verify|verify} messages.
         * @param message NetworkFileAnswer message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.NetworkFileAnswer.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a NetworkFileAnswer message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.NetworkFileAnswer & swarm.NetworkFileAnswer.$Shape} NetworkFileAnswer
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.NetworkFileAnswer & swarm.NetworkFileAnswer.$Shape;

        /**
         * Creates a plain object from a NetworkFileAnswer message. Also converts values to other types if specified.
         * @param message NetworkFileAnswer
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.NetworkFileAnswer, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this NetworkFileAnswer to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace NetworkFileAnswer {

        /** Properties of a NetworkFileAnswer. */
        interface $Properties {

            /** NetworkFileAnswer version */
            version?: (number|null);

            /** NetworkFileAnswer files */
            files?: (Uint8Array[]|null);

            /** NetworkFileAnswer exclusions */
            exclusions?: (Uint8Array|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a NetworkFileAnswer. */
        type $Shape = swarm.NetworkFileAnswer.$Properties;
    }

    /**
     * Properties of a NetworkAdmin.
     * @deprecated Use swarm.NetworkAdmin.$Properties instead.
     */
    interface INetworkAdmin extends swarm.NetworkAdmin.$Properties {
    }

    /** Represents a NetworkAdmin. */
    class NetworkAdmin {

        /**
         * Constructs a new NetworkAdmin.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.NetworkAdmin.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** NetworkAdmin peer. */
        peer: string;

        /** NetworkAdmin since. */
        since: number;

        /**
         * Encodes the specified NetworkAdmin message. Does not implicitly {@link swarm.NetworkAdmin.verify|verify} messages.
         * @param message NetworkAdmin message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.NetworkAdmin.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a NetworkAdmin message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.NetworkAdmin & swarm.NetworkAdmin.$Shape} NetworkAdmin
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.NetworkAdmin & swarm.NetworkAdmin.$Shape;

        /**
         * Creates a plain object from a NetworkAdmin message. Also converts values to other types if specified.
         * @param message NetworkAdmin
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.NetworkAdmin, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this NetworkAdmin to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace NetworkAdmin {

        /** Properties of a NetworkAdmin. */
        interface $Properties {

            /** NetworkAdmin peer */
            peer?: (string|null);

            /** NetworkAdmin since */
            since?: (number|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a NetworkAdmin. */
        type $Shape = swarm.NetworkAdmin.$Properties;
    }

    /**
     * Properties of a MemberRecord.
     * @deprecated Use swarm.MemberRecord.$Properties instead.
     */
    interface IMemberRecord extends swarm.MemberRecord.$Properties {
    }

    /** Represents a MemberRecord. */
    class MemberRecord {

        /**
         * Constructs a new MemberRecord.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.MemberRecord.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** MemberRecord kind. */
        kind: string;

        /** MemberRecord by. */
        by: string;

        /** MemberRecord madeAt. */
        madeAt: number;

        /** MemberRecord version. */
        version: number;

        /** MemberRecord admins. */
        admins: swarm.NetworkAdmin.$Properties[];

        /** MemberRecord kept. */
        kept: Uint8Array[];

        /** MemberRecord name. */
        name: string;

        /** MemberRecord key. */
        key: string;

        /** MemberRecord keys. */
        keys: string[];

        /** MemberRecord invitation. */
        invitation: string;

        /** MemberRecord overrides. */
        overrides: Uint8Array[];

        /** MemberRecord endsAt. */
        endsAt: number;

        /** MemberRecord label. */
        label: string;

        /** MemberRecord role. */
        role: string;

        /** MemberRecord appointment. */
        appointment?: (string|null);

        /** MemberRecord sequence. */
        sequence?: (number|null);

        /** MemberRecord discarded. */
        discarded: Uint8Array[];

        /** MemberRecord rule. */
        rule?: (string|null);

        /** MemberRecord value. */
        value?: (string|null);

        /**
         * Encodes the specified MemberRecord message. Does not implicitly {@link swarm.MemberRecord.verify|verify} messages.
         * @param message MemberRecord message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.MemberRecord.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a MemberRecord message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.MemberRecord & swarm.MemberRecord.$Shape} MemberRecord
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.MemberRecord & swarm.MemberRecord.$Shape;

        /**
         * Creates a plain object from a MemberRecord message. Also converts values to other types if specified.
         * @param message MemberRecord
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.MemberRecord, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this MemberRecord to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace MemberRecord {

        /** Properties of a MemberRecord. */
        interface $Properties {

            /** MemberRecord kind */
            kind?: (string|null);

            /** MemberRecord by */
            by?: (string|null);

            /** MemberRecord madeAt */
            madeAt?: (number|null);

            /** MemberRecord version */
            version?: (number|null);

            /** MemberRecord admins */
            admins?: (swarm.NetworkAdmin.$Properties[]|null);

            /** MemberRecord kept */
            kept?: (Uint8Array[]|null);

            /** MemberRecord name */
            name?: (string|null);

            /** MemberRecord key */
            key?: (string|null);

            /** MemberRecord keys */
            keys?: (string[]|null);

            /** MemberRecord invitation */
            invitation?: (string|null);

            /** MemberRecord overrides */
            overrides?: (Uint8Array[]|null);

            /** MemberRecord endsAt */
            endsAt?: (number|null);

            /** MemberRecord label */
            label?: (string|null);

            /** MemberRecord role */
            role?: (string|null);

            /** MemberRecord appointment */
            appointment?: (string|null);

            /** MemberRecord sequence */
            sequence?: (number|null);

            /** MemberRecord discarded */
            discarded?: (Uint8Array[]|null);

            /** MemberRecord rule */
            rule?: (string|null);

            /** MemberRecord value */
            value?: (string|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a MemberRecord. */
        type $Shape = swarm.MemberRecord.$Properties;
    }

    /**
     * Properties of a SignedMemberRecord.
     * @deprecated Use swarm.SignedMemberRecord.$Properties instead.
     */
    interface ISignedMemberRecord extends swarm.SignedMemberRecord.$Properties {
    }

    /** Represents a SignedMemberRecord. */
    class SignedMemberRecord {

        /**
         * Constructs a new SignedMemberRecord.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.SignedMemberRecord.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** SignedMemberRecord record. */
        record: Uint8Array;

        /** SignedMemberRecord signature. */
        signature: Uint8Array;

        /**
         * Encodes the specified SignedMemberRecord message. Does not implicitly {@link swarm.SignedMemberRecord.verify|verify} messages.
         * @param message SignedMemberRecord message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.SignedMemberRecord.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a SignedMemberRecord message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.SignedMemberRecord & swarm.SignedMemberRecord.$Shape} SignedMemberRecord
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.SignedMemberRecord & swarm.SignedMemberRecord.$Shape;

        /**
         * Creates a plain object from a SignedMemberRecord message. Also converts values to other types if specified.
         * @param message SignedMemberRecord
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.SignedMemberRecord, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this SignedMemberRecord to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace SignedMemberRecord {

        /** Properties of a SignedMemberRecord. */
        interface $Properties {

            /** SignedMemberRecord record */
            record?: (Uint8Array|null);

            /** SignedMemberRecord signature */
            signature?: (Uint8Array|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a SignedMemberRecord. */
        type $Shape = swarm.SignedMemberRecord.$Properties;
    }

    /**
     * Properties of a MemberHello.
     * @deprecated Use swarm.MemberHello.$Properties instead.
     */
    interface IMemberHello extends swarm.MemberHello.$Properties {
    }

    /** Represents a MemberHello. */
    class MemberHello {

        /**
         * Constructs a new MemberHello.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.MemberHello.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** MemberHello records. */
        records: Uint8Array[];

        /** MemberHello ticket. */
        ticket: Uint8Array;

        /** MemberHello invitation. */
        invitation: string;

        /** MemberHello pass. */
        pass: Uint8Array;

        /** MemberHello refusal. */
        refusal: string;

        /**
         * Encodes the specified MemberHello message. Does not implicitly {@link swarm.MemberHello.verify|verify} messages.
         * @param message MemberHello message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.MemberHello.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a MemberHello message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.MemberHello & swarm.MemberHello.$Shape} MemberHello
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.MemberHello & swarm.MemberHello.$Shape;

        /**
         * Creates a plain object from a MemberHello message. Also converts values to other types if specified.
         * @param message MemberHello
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.MemberHello, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this MemberHello to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace MemberHello {

        /** Properties of a MemberHello. */
        interface $Properties {

            /** MemberHello records */
            records?: (Uint8Array[]|null);

            /** MemberHello ticket */
            ticket?: (Uint8Array|null);

            /** MemberHello invitation */
            invitation?: (string|null);

            /** MemberHello pass */
            pass?: (Uint8Array|null);

            /** MemberHello refusal */
            refusal?: (string|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a MemberHello. */
        type $Shape = swarm.MemberHello.$Properties;
    }

    /**
     * Properties of a MemberSync.
     * @deprecated Use swarm.MemberSync.$Properties instead.
     */
    interface IMemberSync extends swarm.MemberSync.$Properties {
    }

    /** Represents a MemberSync. */
    class MemberSync {

        /**
         * Constructs a new MemberSync.
         * @param [properties] Properties to set
         */
        constructor(properties?: swarm.MemberSync.$Properties);

        /** Unknown fields preserved while decoding when enabled */
        $unknowns?: Uint8Array[];

        /** MemberSync network. */
        network: string;

        /** MemberSync whole. */
        whole: boolean;

        /** MemberSync digest. */
        digest: string;

        /** MemberSync records. */
        records: Uint8Array[];

        /** MemberSync have. */
        have: Uint8Array[];

        /** MemberSync want. */
        want: Uint8Array[];

        /**
         * Encodes the specified MemberSync message. Does not implicitly {@link swarm.MemberSync.verify|verify} messages.
         * @param message MemberSync message or plain object to encode
         * @param [writer] Writer to encode to
         * @returns Writer
         */
        static encode(message: swarm.MemberSync.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;

        /**
         * Decodes a MemberSync message from the specified reader or buffer.
         * @param reader Reader or buffer to decode from
         * @param [length] Message length if known beforehand
         * @returns {swarm.MemberSync & swarm.MemberSync.$Shape} MemberSync
         * @throws {Error} If the payload is not a reader or valid buffer
         * @throws {$protobuf.util.ProtocolError} If required fields are missing
         */
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): swarm.MemberSync & swarm.MemberSync.$Shape;

        /**
         * Creates a plain object from a MemberSync message. Also converts values to other types if specified.
         * @param message MemberSync
         * @param [options] Conversion options
         * @returns Plain object
         */
        static toObject(message: swarm.MemberSync, options?: $protobuf.IConversionOptions): { [k: string]: any };

        /**
         * Converts this MemberSync to JSON.
         * @returns JSON object
         */
        toJSON(): { [k: string]: any };
    }

    namespace MemberSync {

        /** Properties of a MemberSync. */
        interface $Properties {

            /** MemberSync network */
            network?: (string|null);

            /** MemberSync whole */
            whole?: (boolean|null);

            /** MemberSync digest */
            digest?: (string|null);

            /** MemberSync records */
            records?: (Uint8Array[]|null);

            /** MemberSync have */
            have?: (Uint8Array[]|null);

            /** MemberSync want */
            want?: (Uint8Array[]|null);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        /** Shape of a MemberSync. */
        type $Shape = swarm.MemberSync.$Properties;
    }
}
